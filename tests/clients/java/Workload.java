import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The workload of tests/checker with the Java client. Its README describes the arguments and the lines. */
class Workload {
    public static void main(String[] arguments) {
        String mode = arguments[0];
        var settings = settings("writer");
        settings.putAll(Map.of("acks", arguments[1], "retries", arguments[2], "enable.idempotence", !mode.equals("plain"),
            "linger.ms", 0, "delivery.timeout.ms", 2500, "max.block.ms", 3000));
        if (mode.equals("transactional")) settings.put("transactional.id", "x");
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        if (mode.equals("transactional")) initTransactions(producer);
        AtomicBoolean closing = startConsumer(arguments[3], arguments[4]);
        System.out.println("ready");
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            String[] words = input.nextLine().split(" ");
            try {
                switch (words[0]) {
                    case "send" -> producer.send(
                        new ProducerRecord<>("t", Integer.valueOf(words[1]), words[2].equals("-") ? null : words[2], words[3]),
                        (stored, error) -> System.out.println(error == null ? "acked " + words[3] + " " + stored.offset() : "failed " + words[3]));
                    case "rejoin" -> {
                        closing.set(true);
                        closing = startConsumer(arguments[3], arguments[4]);
                    }
                    case "begin" -> producer.beginTransaction();
                    case "commit" -> producer.commitTransaction();
                    default -> producer.abortTransaction();
                }
                if (List.of("begin", "commit", "abort").contains(words[0])) System.out.println(words[0] + " ok");
            } catch (KafkaException | IllegalStateException error) {
                System.out.println(words[0].equals("send") ? "failed " + words[3] : words[0] + " failed");
            }
        }
        Runtime.getRuntime().halt(0);
    }

    static Map<String, Object> settings(String client) {
        return new HashMap<>(Map.of("bootstrap.servers", System.getenv("BOOTSTRAP_SERVERS"), "client.id", client, "request.timeout.ms", 1000,
            "reconnect.backoff.max.ms", 200, "retry.backoff.max.ms", 200, "metadata.max.age.ms", 1000, "metric.reporters", "", "enable.metrics.push", false));
    }

    /** On a busy machine, the first attempt can take longer than max.block.ms. */
    static void initTransactions(KafkaProducer<String, String> producer) {
        while (true) {
            try {
                producer.initTransactions();
                return;
            } catch (org.apache.kafka.common.errors.TimeoutException error) {
                System.err.println(error);
            }
        }
    }

    static AtomicBoolean startConsumer(String reset, String isolation) {
        var closing = new AtomicBoolean();
        var settings = settings("reader");
        settings.putAll(Map.of("group.id", "g", "auto.offset.reset", reset, "isolation.level", isolation, "fetch.max.wait.ms", 100,
            "session.timeout.ms", 2000, "heartbeat.interval.ms", 300, "auto.commit.interval.ms", 1000, "max.poll.interval.ms", 3000));
        new Thread(() -> {
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of("t"));
                while (!closing.get()) {
                    try {
                        for (var record : consumer.poll(Duration.ofMillis(100))) {
                            System.out.println("read " + record.partition() + " " + record.offset() + " " + record.value());
                        }
                    } catch (KafkaException error) {
                        System.err.println(error);
                    }
                }
            }
        }).start();
        return closing;
    }
}
