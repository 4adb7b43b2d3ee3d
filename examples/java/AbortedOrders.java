// A correct producer that commits some transactions and aborts others. With the Java client 3.8.0, a late EndTxn request can end the
// next transaction, so that an aborted record becomes visible or a committed one disappears (KAFKA-17754).
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

public class AbortedOrders {
    static final String SERVERS = System.getenv("BOOTSTRAP_SERVERS");

    static KafkaProducer<String, String> connect() {
        Map<String, Object> settings = Map.of("bootstrap.servers", SERVERS, "client.id", "app", "transactional.id", "checkout", "request.timeout.ms", 1000);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    public static void main(String[] args) throws Exception {
        Set<String> committed = new TreeSet<>(), aborted = new TreeSet<>(), visible = new TreeSet<>();
        var producer = connect();
        for (int i = 0; i < 4; i++) {
            try {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>("orders", "order-" + i)).get();
                if (i % 2 == 1) {
                    producer.commitTransaction();
                    committed.add("order-" + i);
                } else {
                    Thread.sleep(i == 0 ? 0 : 3000); // The payment takes a while, and is declined.
                    aborted.add("order-" + i);
                    producer.abortTransaction();
                }
            } catch (KafkaException | java.util.concurrent.ExecutionException e) {
                producer.close(Duration.ZERO); // If this was a commit, its outcome is unknown.
                producer = connect();
            }
        }
        producer.close();
        Map<String, Object> settings = Map.of("bootstrap.servers", SERVERS, "client.id", "check", "isolation.level", "read_committed", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(new TopicPartition("orders", 0)));
            for (long end = System.currentTimeMillis() + 5000; !visible.containsAll(committed) && System.currentTimeMillis() < end; ) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> visible.add(record.value()));
            }
        }
        boolean isRight = visible.containsAll(committed) && Collections.disjoint(visible, aborted);
        System.out.println((isRight ? "OK" : "HARM") + ": committed " + committed + ", aborted " + aborted + ", visible " + visible);
        System.exit(isRight ? 0 : 1);
    }
}
