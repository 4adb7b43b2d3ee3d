package kafkaplayground;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Locale;
import java.util.zip.CRC32;

/** Unpacks the program from its jar. The copy is kept in the user's cache, so a JVM that is killed leaves no temporary file. */
final class Program {
    private static final List<String> PLATFORMS = List.of("linux-x64", "linux-arm64", "macos-x64", "macos-arm64", "windows-x64");
    private static Path path;

    private Program() {}

    static synchronized Path path() throws IOException {
        if (path == null) {
            path = unpack();
        }
        return path;
    }

    private static Path unpack() throws IOException {
        var name = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        var system = name.startsWith("windows") ? "windows" : name.startsWith("mac") ? "macos" : name;
        var platform = system + "-" + System.getProperty("os.arch").replaceAll("amd64|x86_64", "x64").replace("aarch64", "arm64");
        if (!PLATFORMS.contains(platform)) {
            throw new IllegalStateException("There is no kafka-playground program for " + platform + ", only for " + PLATFORMS + ".");
        }
        byte[] bytes;
        try (var resource = Program.class.getResourceAsStream("/kafka-playground-" + platform)) {
            if (resource == null) {
                throw new IllegalStateException("Add the dependency kafka-playground-program with the classifier " + platform + ".");
            }
            bytes = resource.readAllBytes();
        }
        var checksum = new CRC32();
        checksum.update(bytes);
        var cache = System.getenv().getOrDefault("XDG_CACHE_HOME", System.getProperty("user.home") + "/.cache");
        var folder = Files.createDirectories(Path.of(cache, "kafka-playground", Long.toHexString(checksum.getValue())));
        var program = folder.resolve(system.equals("windows") ? "kafka-playground.exe" : "kafka-playground");
        if (!Files.exists(program)) {
            // Several JVMs may do this at once.
            var unfinished = Files.createTempFile(folder, null, null);
            try {
                Files.write(unfinished, bytes).toFile().setExecutable(true);
                Files.move(unfinished, program, StandardCopyOption.ATOMIC_MOVE);
            } finally {
                Files.deleteIfExists(unfinished);
            }
        }
        return program;
    }
}
