import java.io.IOException;
import java.io.PrintStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.StringJoiner;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.function.BiConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Shared helpers of the Java client tests. They print the lines that tests/clients/README.md describes. */
class Steps {
    static final int PARTITIONS = 12;
    private static final PrintStream out = System.out;
    static String bootstrap;
    /** The topic to use during the faults, or null if the program should run its steps. */
    static String faultTopic;

    static void init(String[] arguments) {
        bootstrap = arguments[0];
        faultTopic = arguments.length > 1 ? arguments[1] : null;
        System.setOut(System.err);
        System.setProperty("org.slf4j.simpleLogger.showDateTime", "true");
        if (faultTopic != null) {
            Thread.setDefaultUncaughtExceptionHandler((thread, why) -> error(why));
        }
    }

    static void print(Object... words) {
        var line = new StringJoiner(" ");
        for (Object word : words) {
            line.add(String.valueOf(word).replace('\n', ' '));
        }
        out.println(line);
    }

    static void error(Throwable why) {
        why.printStackTrace();
        print("error", why);
    }

    /** Runs a step, which returns a short description of its result. */
    static void step(String name, Callable<String> step) {
        try {
            print("ok", name, step.call());
        } catch (Throwable why) {
            why.printStackTrace();
            print("failed", name, why);
        }
    }

    static void expect(boolean condition, String otherwise) {
        if (!condition) {
            throw new AssertionError(otherwise);
        }
    }

    /** Polls the condition for up to 30 s, because metadata changes reach the brokers asynchronously. */
    static void eventually(Callable<Boolean> condition) throws Exception {
        for (long end = System.nanoTime() + 30_000_000_000L; !condition.call(); Thread.sleep(20)) {
            expect(System.nanoTime() < end, "not true after 30 s");
        }
    }

    /** A name that no earlier run has used on this cluster. */
    static String newName() {
        return "java-" + UUID.randomUUID().toString().substring(0, 8);
    }

    static String kafkaVersion() throws IOException {
        var properties = new Properties();
        properties.load(Producer.class.getResourceAsStream("/kafka/kafka-version.properties"));
        return properties.getProperty("version");
    }

    /** The configuration of a client whose keys and values are strings. The arguments are further names and values. */
    static Map<String, Object> config(Object... more) {
        var config = new HashMap<String, Object>(Map.of(
            "bootstrap.servers", bootstrap, "enable.idempotence", true, "auto.offset.reset", "earliest",
            "key.serializer", StringSerializer.class, "value.serializer", StringSerializer.class,
            "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));
        for (int i = 0; i < more.length; i += 2) {
            config.put((String) more[i], more[i + 1]);
        }
        return config;
    }

    /** Calls `send` with each partition and each number of the standard input. Exits when the input ends. */
    static void forEachRecord(BiConsumer<Integer, String> send) {
        new Scanner(System.in).forEachRemaining(number -> {
            for (int partition = 0; partition < PARTITIONS; partition++) {
                send.accept(partition, number);
            }
        });
        Runtime.getRuntime().halt(0);
    }

    static void onSent(int partition, String number, Throwable failure) {
        if (failure == null) {
            print("acked", partition, number);
        } else {
            error(failure);
        }
    }

    /** Writes the numbers of the standard input with an idempotent producer. */
    static void produceInput() {
        var producer = new KafkaProducer<String, String>(config());
        forEachRecord((partition, number) -> producer.send(
            new ProducerRecord<>(faultTopic, partition, null, number), (stored, failure) -> onSent(partition, number, failure)));
    }
}
