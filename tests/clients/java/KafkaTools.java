import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.RoundRobinPartitioner;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.*;
import org.apache.kafka.tools.consumer.ConsoleConsumer;
import org.apache.kafka.tools.consumer.group.ConsumerGroupCommand;

/** Tests the cluster with Kafka's own tools and the Java client. The tools share one JVM, so that their classes are loaded only once. */
public class KafkaTools extends Steps {
    /** The captured standard output of the current tool. */
    static final ByteArrayOutputStream printed = new ByteArrayOutputStream();
    /** The first exit status of the current tool. Some tools catch the exception that replaces the exit, and exit a second time. */
    static Integer status;
    /** The shutdown hooks that the current tool has registered. */
    static final List<Runnable> atExit = new ArrayList<>();

    interface Main {
        void run(String[] arguments) throws Exception;
    }

    /** Thrown when a tool tries to exit the process. */
    static class Ended extends Error { }

    /** Runs a tool and returns what it printed. The arguments are separated by spaces. */
    static String run(Main tool, String arguments) throws Exception {
        printed.reset();
        status = null;
        try {
            tool.run(arguments.split(" "));
        } catch (Ended ended) {
            // The exit status is checked below.
        }
        atExit.forEach(Runnable::run);
        atExit.clear();
        expect(status == null || status == 0, arguments + " ended with " + status + ": " + printed);
        return printed.toString();
    }

    static String ask(Main tool, String arguments) throws Exception {
        return run(tool, "--bootstrap-server " + bootstrap + " " + arguments);
    }

    static String newTopic() throws Exception {
        String topic = newName();
        ask(TopicCommand::main, "--create --partitions 3 --topic " + topic);
        eventually(() -> describe(topic).contains("PartitionCount: 3"));
        return topic;
    }

    static String describe(String topic) throws Exception {
        return ask(TopicCommand::main, "--describe --if-exists --topic " + topic);
    }

    static void write(String topic) throws Exception {
        ask(VerifiableProducer::main, "--max-messages 1000 --repeating-keys 10 --topic " + topic);
        eventually(() -> printed.toString().lines().filter(line -> line.contains("producer_send_success")).count() == 1000);
    }

    /** Fails unless the topic contains each value that VerifiableProducer wrote exactly once. */
    static void check(String topic) throws Exception {
        String read = ask(ConsoleConsumer::main, "--from-beginning --max-messages 1000 --isolation-level read_committed --topic " + topic);
        int[] values = read.lines().mapToInt(Integer::parseInt).sorted().toArray();
        expect(Arrays.equals(values, IntStream.range(0, 1000).toArray()), "read " + values.length + " other values");
    }

    static String topics() throws Exception {
        String topic = newTopic();
        ask(TopicCommand::main, "--alter --partitions 5 --topic " + topic);
        eventually(() -> describe(topic).contains("PartitionCount: 5"));
        ask(TopicCommand::main, "--delete --topic " + topic);
        eventually(() -> !ask(TopicCommand::main, "--list").contains(topic));
        return "TopicCommand";
    }

    static String configs() throws Exception {
        String topic = "--entity-type topics --entity-name " + newTopic();
        ask(ConfigCommand::main, "--alter --add-config retention.ms=3600000 " + topic);
        eventually(() -> ask(ConfigCommand::main, "--describe " + topic).contains("retention.ms=3600000"));
        return "ConfigCommand";
    }

    static String idempotent() throws Exception {
        String topic = newTopic();
        write(topic);
        check(topic);
        int brokers;
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            brokers = admin.describeCluster().nodes().get().size();
        }
        ask(ClientCompatibilityTest::main, "--topic " + newTopic() + " --offsets-for-times-supported True --cluster-id-supported True"
            + " --expect-record-too-large-exception False --num-cluster-nodes " + brokers + " --create-topics-supported True"
            + " --describe-acls-supported True --describe-configs-supported True --idempotent-producer-supported True");
        run(EndToEndLatency::main, bootstrap + " " + newTopic() + " 100 all 100");
        return "VerifiableProducer, ClientCompatibilityTest, EndToEndLatency";
    }

    static String compressed() throws Exception {
        for (String codec : new String[] {"gzip", "snappy", "lz4", "zstd"}) {
            String topic = newTopic();
            ask(ProducerPerformance::main, "--num-records 1000 --record-size 100 --throughput -1 --command-property compression.type=" + codec
                + " --topic " + topic);
            String read = ask(ConsumerPerformance::main, "--num-records 1000 --hide-header --topic " + topic);
            expect(read.split(", ")[4].equals("1000"), read);
        }
        return "ProducerPerformance and ConsumerPerformance with gzip, snappy, lz4, zstd";
    }

    static String transactions() throws Exception {
        String source = newTopic();
        String target = newTopic();
        write(source);
        for (int partition = 0; partition < 3; partition++) {
            run(TransactionalMessageCopier::main, "--broker-list " + bootstrap + " --input-topic " + source + " --input-partition " + partition
                + " --output-topic " + target + " --transaction-size 50 --enable-random-aborts --transactional-id " + newName() + " --consumer-group " + newName());
        }
        check(target);
        return "TransactionalMessageCopier with random aborts";
    }

    /** One group member consumes half of a topic, and a second member consumes the rest. */
    static String readAs(String protocol) throws Exception {
        String topic = newTopic();
        String group = newName();
        write(topic);
        for (int member = 0; member < 2; member++) {
            String read = ask(VerifiableConsumer::main, "--group-protocol " + protocol + " --max-messages 500 --group-id " + group + " --topic " + topic);
            expect(read.contains("offsets_committed"), read);
        }
        String lag = ask(ConsumerGroupCommand::main, "--describe --group " + group);
        long read = lag.lines().filter(line -> line.contains(topic)).mapToLong(line -> Long.parseLong(line.trim().split(" +")[3])).sum();
        expect(read == 1000, lag);
        return "VerifiableConsumer";
    }

    static String classicGroup() throws Exception {
        return readAs("classic");
    }

    static String consumerGroup() throws Exception {
        return readAs("consumer");
    }

    static String shareGroup() throws Exception {
        String topic = newTopic();
        write(topic);
        String read = ask(VerifiableShareConsumer::main, "--offset-reset-strategy earliest --max-messages 1000 --group-id " + newName() + " --topic " + topic);
        expect(read.contains("offsets_acknowledged"), read);
        return "VerifiableShareConsumer";
    }

    static String groups() throws Exception {
        String topic = newTopic();
        String group = newName();
        write(topic);
        ask(ConsumerGroupCommand::main, "--reset-offsets --to-latest --execute --group " + group + " --topic " + topic);
        expect(ask(ConsumerGroupCommand::main, "--list").contains(group), "not listed");
        expect(ask(ConsumerGroupCommand::main, "--describe --state --group " + group).contains("Empty"), "not empty");
        ask(ConsumerGroupCommand::main, "--delete-offsets --group " + group + " --topic " + topic);
        ask(ConsumerGroupCommand::main, "--delete --group " + group);
        expect(!ask(ConsumerGroupCommand::main, "--list").contains(group), "still listed");
        return "ConsumerGroupCommand";
    }

    static String offsets() throws Exception {
        String topic = newTopic();
        write(topic);
        Path file = Files.createTempFile("delete-records", ".json");
        Files.writeString(file, "{\"version\":1,\"partitions\":[{\"topic\":\"" + topic + "\",\"partition\":0,\"offset\":7}]}");
        ask(DeleteRecordsCommand::main, "--offset-json-file " + file);
        Files.delete(file);
        expect(ask(GetOffsetShell::main, "--time earliest --topic " + topic).contains(topic + ":0:7"), "other offsets");
        return "DeleteRecordsCommand, GetOffsetShell";
    }

    /** VerifiableProducer can't name a partition, so the key names it. */
    public static class KeyIsPartition extends RoundRobinPartitioner {
        @Override
        public int partition(String topic, Object key, byte[] keyBytes, Object value, byte[] valueBytes, Cluster cluster) {
            return Integer.parseInt((String) key);
        }
    }

    /** Translates an event that VerifiableProducer or VerifiableConsumer has printed. */
    static void onEvent(JsonNode event) {
        switch (event.path("name").asText()) {
            case "producer_send_success" -> print("acked", event.get("partition"), event.get("value").asText());
            case "record_data" -> print("read", event.get("partition"), event.get("value").asText(), event.get("offset"));
            case "producer_send_error", "shutdown_complete" -> print("error", event);
            default -> { }
        }
    }

    /** The consumer uses the KIP-848 protocol, because all other clients run through the faults in classic groups. */
    static void runThroughFaults() throws Exception {
        var json = new ObjectMapper();
        System.setOut(new PrintStream(System.err) {
            @Override
            public void println(String line) {
                try {
                    onEvent(json.readTree(line));
                } catch (IOException why) {
                    error(why);
                }
            }
        });
        String options = "--bootstrap-server " + bootstrap + " --verbose --group-protocol consumer --group-id tools --topic " + faultTopic;
        new Thread(() -> VerifiableConsumer.main(options.split(" "))).start();
        var client = new KafkaProducer<String, String>(config("partitioner.class", KeyIsPartition.class));
        var producer = new VerifiableProducer(client, faultTopic, -1, -1, null, null, null);
        forEachRecord((partition, number) -> producer.send(partition.toString(), number));
    }

    public static void main(String[] arguments) throws Exception {
        init(arguments);
        print("client Kafka's own tools", kafkaVersion());
        if (faultTopic != null) {
            runThroughFaults();
        }
        Exit.setExitProcedure((code, message) -> {
            status = status == null ? code : status;
            throw new Ended();
        });
        Exit.setShutdownHookAdder((name, hook) -> atExit.add(hook));
        System.setOut(new PrintStream(printed, true));
        step("topics", KafkaTools::topics);
        step("configs", KafkaTools::configs);
        step("idempotent", KafkaTools::idempotent);
        step("compressed", KafkaTools::compressed);
        step("transactions", KafkaTools::transactions);
        step("classic_group", KafkaTools::classicGroup);
        step("consumer_group", KafkaTools::consumerGroup);
        step("share_group", KafkaTools::shareGroup);
        step("groups", KafkaTools::groups);
        step("offsets", KafkaTools::offsets);
        Runtime.getRuntime().halt(0);
    }
}
