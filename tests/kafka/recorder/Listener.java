// One instance of a `service`: a listener of Spring for Apache Kafka that fails on some records. Its arguments are NAME=VALUE.
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.*;
import org.springframework.context.annotation.*;
import org.springframework.kafka.annotation.*;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.*;
import org.springframework.kafka.listener.*;
import org.springframework.kafka.retrytopic.*;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.util.backoff.FixedBackOff;

public class Listener {
    static String option(String name, String otherwise) { return System.getProperty(name, otherwise); }

    static long number(String name, long otherwise) { return Long.parseLong(option(name, "" + otherwise)); }

    static Map<String, Object> consumerConfig = new HashMap<>();

    public static void main(String[] args) {
        for (String arg : args) {
            String[] pair = arg.split("=", 2);
            if (pair[0].contains(".")) consumerConfig.put(pair[0], pair[1]); else System.setProperty(pair[0], pair[1]);
        }
        var context = new AnnotationConfigApplicationContext();
        context.register(Beans.class, option("handler", "").equals("RetryTopics") ? WithRetryTopics.class : Plain.class);
        context.refresh();
        context.registerShutdownHook();
        System.out.println("started");
    }

    static Map<String, Object> servers() { return Map.of("bootstrap.servers", consumerConfig.get("bootstrap.servers")); }

    @EnableKafka
    static class Beans {
        @Bean KafkaTemplate<String, String> kafkaTemplate() {
            return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(servers(), new StringSerializer(), new StringSerializer()));
        }

        // Spring's own defaults apply unless `attempts` or `backoff` is given.
        @Bean ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory(KafkaTemplate<String, String> template) {
            var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
            factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(consumerConfig, new StringDeserializer(), new StringDeserializer()));
            factory.setContainerCustomizer(container -> container.setAlwaysClientIdSuffix(false));
            boolean isDefault = option("attempts", option("backoff", null)) == null;
            var backOff = new FixedBackOff(number("backoff", 0), number("attempts", 10) - 1);
            var recoverer = new DeadLetterPublishingRecoverer(template);
            switch (option("handler", "")) {
                case "Skip" -> factory.setCommonErrorHandler(new CommonLoggingErrorHandler());
                case "Retry" -> { if (!isDefault) factory.setCommonErrorHandler(new DefaultErrorHandler(backOff)); }
                case "DeadLetter" -> factory.setCommonErrorHandler(isDefault ? new DefaultErrorHandler(recoverer) : new DefaultErrorHandler(recoverer, backOff));
                default -> { }
            }
            return factory;
        }
    }

    // Each call is noted in a file, which outlasts a crash. The recorder answers `read` from it.
    static synchronized void handle(ConsumerRecord<String, String> record) throws Exception {
        String text = (record.key() == null ? "-" : record.key()) + "=" + record.value().replaceAll("\\.+$", "");
        String client = option("name", "") + (record.topic().endsWith("-retry") ? "-retry" : "");
        Path calls = Path.of(option("calls", ""));
        Files.writeString(calls, client + " " + record.topic() + "-" + record.partition() + "@" + record.offset() + " " + text + "\n",
            StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        Thread.sleep(number("process", 0));
        String pattern = option("fails", "").replace("*", ".*");
        if (pattern.isEmpty() || !(record.value().matches(pattern) || String.valueOf(record.key()).matches(pattern))) return;
        if (Files.readAllLines(calls).stream().filter(line -> line.endsWith(" " + text)).count() > number("times", Long.MAX_VALUE)) return;
        if (option("handler", "").equals("Crash")) Runtime.getRuntime().halt(1);
        throw new IllegalStateException("Could not process " + text);
    }

    static class Plain {
        @KafkaListener(topics = "#{'${topics}'.split(',')}", groupId = "${group}", clientIdPrefix = "${name}")
        public void listen(ConsumerRecord<String, String> record) throws Exception { handle(record); }
    }

    static class WithRetryTopics {
        @Bean KafkaAdmin kafkaAdmin() { return new KafkaAdmin(servers()); }

        @Bean ThreadPoolTaskScheduler taskScheduler() { return new ThreadPoolTaskScheduler(); }

        @RetryableTopic(attempts = "${attempts:3}", backOff = @BackOff(delayString = "${backoff:1000}"), kafkaTemplate = "kafkaTemplate")
        @KafkaListener(topics = "#{'${topics}'.split(',')}", groupId = "${group}", clientIdPrefix = "${name}")
        public void listen(ConsumerRecord<String, String> record) throws Exception { handle(record); }
    }
}
