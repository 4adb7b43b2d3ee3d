package shop;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import kafkaplayground.KafkaCluster;
import kafkaplayground.KafkaPlayground;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.kafka.autoconfigure.KafkaProperties;
import org.springframework.boot.test.context.SpringBootTest;

/** An application may give each kind of client the address of its real cluster. A test must not reach that one. */
@SpringBootTest(properties = {
    "spring.kafka.producer.bootstrap-servers=the real cluster",
    "spring.kafka.consumer.bootstrap-servers[0]=the real cluster",
    "spring.kafka.streams.bootstrap-servers=the real cluster",
    "spring.kafka.admin.properties.bootstrap.servers=the real cluster",
    "spring.kafka.producer.properties[bootstrap.servers]=the real cluster",
})
@KafkaPlayground("topic orders")
class OwnAddressesTest {
    @Autowired
    Shop shop;

    @Autowired
    KafkaProperties properties;

    @Value("${spring.kafka.bootstrap-servers}")
    String common;

    @Test
    void everyClientUsesTheTestsCluster(KafkaCluster kafka) throws Exception {
        shop.place("first");
        assertThat(shop.shipped().poll(30, SECONDS)).isEqualTo("first");
        assertThat(common).isEqualTo(kafka.bootstrapServers());
        assertThat(properties.buildStreamsProperties().toString()).doesNotContain("the real cluster");
        assertThat(properties.buildAdminProperties()).containsEntry("bootstrap.servers", common);
        assertThat(properties.buildProducerProperties()).containsEntry("bootstrap.servers", common);
    }
}
