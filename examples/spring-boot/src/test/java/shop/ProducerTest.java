package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import kafkaplayground.KafkaCluster;
import kafkaplayground.KafkaPlayground;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.RepeatedTest;

/** A test without Spring. Each repetition gets a fresh cluster. */
class ProducerTest {
    @RepeatedTest(2)
    @KafkaPlayground("""
        topic orders
        on Produce orders lose response
        """)
    void aRetryStoresNoDuplicate(KafkaCluster kafka) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers());
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("orders", "first")).get();
        }
        assertEquals(1, kafka.records("orders").size());
    }
}
