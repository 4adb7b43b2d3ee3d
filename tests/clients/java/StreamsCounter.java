import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;

/** Runs two instances of a Kafka Streams application that counts the records of each input partition exactly once. */
class StreamsCounter extends Steps {
    /** Makes the partition the key. Streams then sends the records through a repartition topic before it counts them. */
    static class KeyByPartition extends ContextualProcessor<String, String, String, String> {
        @Override
        public void process(Record<String, String> record) {
            context().forward(record.withKey(String.valueOf(context().recordMetadata().orElseThrow().partition())));
        }
    }

    /** For each input record, writes its number and the count so far to the same partition of the output topic. */
    @SuppressWarnings("removal") // The only method of StreamPartitioner that a lambda can implement is deprecated.
    static Topology topology(String output) {
        var builder = new StreamsBuilder();
        builder.<String, String>stream(faultTopic)
            .process(KeyByPartition::new)
            .groupBy((partition, number) -> partition)
            .aggregate(() -> "- 0", (partition, number, state) -> number + " " + (Integer.parseInt(state.split(" ")[1]) + 1))
            .toStream()
            .to(output, Produced.streamPartitioner((topic, partition, state, count) -> Optional.of(Set.of(Integer.parseInt(partition)))));
        return builder.build();
    }

    static KafkaStreams start(String name, String output) throws Exception {
        var streams = new KafkaStreams(topology(output), new StreamsConfig(Map.of(
            "bootstrap.servers", bootstrap, "application.id", faultTopic, "client.id", name,
            "processing.guarantee", "exactly_once_v2",
            "state.dir", Files.createTempDirectory(name).toString(),
            "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
            // Without a cache, every input record has an output record.
            "statestore.cache.max.bytes", 0)));
        streams.setUncaughtExceptionHandler(why -> {
            error(why);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
        return streams;
    }

    static boolean hasTasks(KafkaStreams streams) {
        return streams.state() == KafkaStreams.State.RUNNING
            && streams.metadataForLocalThreads().stream().anyMatch(thread -> !thread.activeTasks().isEmpty());
    }

    public static void main(String[] arguments) throws Exception {
        init(arguments);
        String output = faultTopic + "-counts";
        try (var admin = Admin.create(config())) {
            admin.createTopics(List.of(new NewTopic(output, PARTITIONS, (short) 3))).all().get();
        }
        var instances = List.of(start("streams-1", output), start("streams-2", output));
        while (!instances.stream().allMatch(StreamsCounter::hasTasks)) {
            Thread.sleep(100);
        }
        print("client Kafka Streams", kafkaVersion() + ": exactly-once, two instances");
        new Thread(Steps::produceInput).start();
        var consumer = new KafkaConsumer<String, String>(config("group.id", output, "isolation.level", "read_committed"));
        consumer.subscribe(List.of(output));
        while (true) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                String[] numberAndCount = record.value().split(" ");
                print("read", record.partition(), numberAndCount[0], record.offset(), numberAndCount[1]);
            }
        }
    }
}
