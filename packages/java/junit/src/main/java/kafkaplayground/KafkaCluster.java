package kafkaplayground;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A running {@code kafka-playground serve}. It stops when it is closed, and when this JVM ends.
 *
 * <p>A node is a broker's id, a client id, or a role such as {@code "leader:orders-0"}. A method throws {@link IllegalStateException} if the
 * cluster refuses the request.
 */
public final class KafkaCluster implements AutoCloseable {
    /** A record in a leader's log. Its key and value can be null. */
    public record StoredRecord(int partition, long offset, byte[] key, byte[] value) {
        /** The value as UTF-8, or null. */
        public String text() {
            return value == null ? null : new String(value, UTF_8);
        }
    }

    /** A run has failed if a promise is broken or was not tested, if a fault never struck, or if no client connected. */
    public record Report(boolean failed, String text) {}

    private record Response(int status, String text) {}

    private final Process process;
    private final String addresses;

    private KafkaCluster(Process process, String addresses) {
        this.process = process;
        this.addresses = addresses;
    }

    /** Starts a cluster. The arguments are those of {@link KafkaPlayground}. */
    public static KafkaCluster launch(String scenario, String... options) {
        try {
            var command = new ArrayList<>(List.of(Program.path().toString(), "serve", "--json", "--scenario=" + scenario));
            command.addAll(List.of(options));
            var process = new ProcessBuilder(command).start();
            var errors = process.errorReader(UTF_8);
            var addresses = process.inputReader(UTF_8).readLine();
            if (addresses == null) {
                throw new IllegalStateException("The cluster did not start: " + errors.lines().collect(Collectors.joining("\n")));
            }
            // Test runners capture System.err, but not the standard error that a child inherits.
            var forwarder = new Thread(() -> errors.lines().forEach(line -> System.err.println(line)), "kafka-playground");
            forwarder.setDaemon(true);
            forwarder.start();
            return new KafkaCluster(process, addresses);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** The value of a client's {@code bootstrap.servers}. */
    public String bootstrapServers() {
        return field(addresses, "bootstrap_servers");
    }

    /** The address of the page that shows the cluster. */
    public String url() {
        var token = field(addresses, "token");
        return field(addresses, "url") + (token == null ? "" : "/?token=" + token);
    }

    /** The environment variables with which an application finds the cluster. Only they have names in capitals. */
    Map<String, Object> variables() {
        return Pattern.compile("\"([A-Z_]+)\":\"([^\"]*)\"").matcher(addresses).results()
            .collect(Collectors.toMap(match -> match.group(1), match -> match.group(2)));
    }

    /** Runs one line of the scenario language, such as {@code "on Produce orders lose response"}. Returns its output when it has finished. */
    public String command(String line) {
        return request("/command", line, Set.of(200)).text().stripTrailing();
    }

    /** Crashes a node. */
    public void kill(Object node) {
        command("kill " + node);
    }

    /** Shuts a broker down cleanly. */
    public void stop(Object node) {
        command("stop " + node);
    }

    /** Starts a broker again. */
    public void start(Object node) {
        command("start " + node);
    }

    /** Cuts the link between two nodes. */
    public void cut(Object node, Object other) {
        command("cut " + node + " " + other);
    }

    /** Cuts a node off from all others. */
    public void isolate(Object node) {
        command("isolate " + node);
    }

    /** Restores all links. */
    public void heal() {
        command("heal");
    }

    /** The records that the leaders of a topic have stored, by partition and offset, without those of uncommitted transactions. */
    public List<StoredRecord> records(String topic) {
        return request("/records/" + URLEncoder.encode(topic, UTF_8), null, Set.of(200)).text().lines()
            .map(row -> new StoredRecord(
                Integer.parseInt(field(row, "partition")), Long.parseLong(field(row, "offset")), bytes(row, "key"), bytes(row, "value")))
            .toList();
    }

    /** The report that the run would get if it ended now. */
    public Report report() {
        var response = request("/report", null, Set.of(200, 409, 422));
        return new Report(response.status() != 200, response.text());
    }

    /** Throws an {@link AssertionError} with the report if the run has failed. */
    public void verify() {
        var report = report();
        if (report.failed()) {
            throw new AssertionError(report.text());
        }
    }

    /** Stops the cluster. */
    @Override
    public void close() {
        try {
            process.getOutputStream().close();
        } catch (IOException error) {
            process.destroy();
        }
        process.onExit().join();
    }

    private Response request(String path, String body, Set<Integer> accepted) {
        try {
            var connection = (HttpURLConnection) URI.create(field(addresses, "url") + path).toURL().openConnection(Proxy.NO_PROXY);
            var token = field(addresses, "token");
            if (token != null) {
                connection.setRequestProperty("Authorization", "Bearer " + token);
            }
            if (body != null) {
                connection.setDoOutput(true);
                connection.getOutputStream().write(body.getBytes(UTF_8));
            }
            int status = connection.getResponseCode();
            try (var stream = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
                var text = stream == null ? "" : new String(stream.readAllBytes(), UTF_8);
                if (!accepted.contains(status)) {
                    throw new IllegalStateException((body == null ? path : body) + ": " + text.strip());
                }
                return new Response(status, text);
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** Reads a string or a number from the server's JSON, whose values need no escapes. A JSON library could clash with the project's own. */
    private static String field(String json, String name) {
        var match = Pattern.compile('"' + name + "\":(?:\"([^\"]*)\"|(\\d+))").matcher(json);
        return !match.find() ? null : match.group(1) != null ? match.group(1) : match.group(2);
    }

    private static byte[] bytes(String json, String name) {
        var text = field(json, name);
        return text == null ? null : Base64.getDecoder().decode(text);
    }
}
