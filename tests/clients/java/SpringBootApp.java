import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.CommonErrorHandler;
import org.springframework.kafka.listener.MessageListenerContainer;

/** A Spring Boot application that writes with a KafkaTemplate, and reads with a listener that has two consumers. */
@SpringBootConfiguration
@EnableAutoConfiguration
public class SpringBootApp extends Steps {
    @KafkaListener(topics = "${topic}", groupId = "${topic}", concurrency = "2")
    public void onRecord(ConsumerRecord<String, String> record) {
        print("read", record.partition(), record.value(), record.offset());
    }

    /** By default, Spring only logs an exception from poll(), and polls again. */
    @Bean
    public CommonErrorHandler errorHandler() {
        return new CommonErrorHandler() {
            @Override
            public void handleOtherException(Exception why, Consumer<?, ?> consumer, MessageListenerContainer container, boolean isBatch) {
                error(why);
            }
        };
    }

    public static void main(String[] arguments) throws Exception {
        init(arguments);
        var context = SpringApplication.run(SpringBootApp.class,
            "--spring.kafka.bootstrap-servers=" + bootstrap, "--spring.kafka.consumer.auto-offset-reset=earliest", "--topic=" + faultTopic);
        @SuppressWarnings("unchecked")
        KafkaTemplate<String, String> template = context.getBean(KafkaTemplate.class);
        String library = KafkaTemplate.class.getPackage().getImplementationVersion();
        print("client Spring Boot %s (spring-kafka %s, Java client %s)".formatted(SpringBootVersion.getVersion(), library, kafkaVersion()));
        forEachRecord((partition, number) ->
            template.send(faultTopic, partition, null, number).whenComplete((stored, failure) -> onSent(partition, number, failure)));
    }
}
