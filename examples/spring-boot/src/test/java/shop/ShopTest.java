package shop;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import kafkaplayground.KafkaCluster;
import kafkaplayground.KafkaCluster.StoredRecord;
import kafkaplayground.KafkaPlayground;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

/** The second test fails on purpose, to show a report. */
@SpringBootTest
@KafkaPlayground("""
    cluster brokers=3 broker.session.timeout.ms=1000 broker.heartbeat.interval.ms=200
    topic orders replicas=1,2,3
    """)
class ShopTest {
    @Autowired
    Shop shop;

    @Test
    void ordersSurviveTheDeathOfTheirLeader(KafkaCluster kafka) throws Exception {
        shop.place("first");
        assertThat(shop.shipped().poll(30, SECONDS)).isEqualTo("first");
        kafka.kill("leader:orders-0");
        shop.place("second");
        assertThat(kafka.records("orders")).map(StoredRecord::text).containsExactly("first", "second");
    }

    @Test
    void oneReplicaLosesAnOrder(KafkaCluster kafka) {
        kafka.command("reassign orders-0 1");
        shop.place("first");
        kafka.command("lose-disk 1");
    }
}
