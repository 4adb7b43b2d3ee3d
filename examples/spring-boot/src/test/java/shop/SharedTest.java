package shop;

import static org.assertj.core.api.Assertions.assertThat;

import kafkaplayground.KafkaCluster;
import kafkaplayground.KafkaPlayground;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

/** One cluster for a whole class, like a static container. */
@SpringBootTest
@KafkaPlayground(shared = true)
class SharedTest {
    @Autowired
    Shop shop;

    @BeforeAll
    static void seed(KafkaCluster kafka) {
        kafka.command("producer seed");
        kafka.command("produce seed orders value=old");
    }

    @Nested
    class Ordering {
        @Test
        void anOrderIsAdded(KafkaCluster kafka) {
            shop.place("new");
            assertThat(kafka.records("orders")).hasSize(2);
        }
    }
}
