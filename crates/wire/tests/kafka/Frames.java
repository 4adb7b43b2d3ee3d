// Serializes a request and a response for each API and version with Kafka's own classes, with a value in every field:
//   java -cp kafka-clients-4.4.0.jar:slf4j-api.jar tests/kafka/Frames.java messages > tests/kafka/frames.txt
import java.io.File;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.TreeMap;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.protocol.types.*;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.requests.*;

public class Frames {
    static int number = 0;

    public static void main(String[] arguments) throws Exception {
        for (var api : ApiMessageType.values()) {
            if (!new File(arguments[0], api.name + "Request.json").exists()) continue;
            for (short version = api.lowestSupportedVersion(); version <= api.highestSupportedVersion(false); version++) {
                number = 0;
                var request = new RequestHeader(ApiKeys.forId(api.apiKey()), version, "a client", 7);
                write(api.name + "Request", version, request.data(), request.headerVersion(), api.newRequest(), api.requestSchemas()[version]);
                var response = request.toResponseHeader();
                write(api.name + "Response", version, response.data(), response.headerVersion(), api.newResponse(), api.responseSchemas()[version]);
            }
        }
    }

    static void write(String name, short version, Message header, short headerVersion, Message message, Schema schema) {
        var filled = ByteBuffer.allocate(10_000);
        schema.write(filled, fill(schema));
        message.read(new ByteBufferAccessor(filled.flip()), version);
        var frame = RequestUtils.serialize(header, headerVersion, message, version);
        System.out.println(name + " " + version + " " + HexFormat.of().formatHex(frame.array(), 0, frame.limit()));
    }

    /** Generates a value of the given type, a different one on each call. */
    static Object fill(Type type) {
        if (type instanceof Schema schema) {
            var struct = new Struct(schema);
            for (var field : schema.fields()) struct.set(field, fill(field.def.type));
            return struct;
        }
        if (type instanceof TaggedFields tagged) {
            var fields = new TreeMap<Integer, Object>();
            tagged.fields().forEach((tag, field) -> fields.put(tag, fill(field.type)));
            return fields;
        }
        if (type.isArray()) return new Object[] {fill(type.arrayElementType().get())};
        number++;
        var name = type.toString();
        if (name.endsWith("STRING")) return "é" + number;
        if (name.endsWith("RECORDS")) return MemoryRecords.readableRecords(ByteBuffer.wrap(new byte[] {(byte) number}));
        if (name.endsWith("BYTES")) return ByteBuffer.wrap(new byte[] {(byte) number, 0});
        return switch (name) {
            case "BOOLEAN" -> true;
            case "INT8" -> (byte) number;
            case "INT16" -> (short) number;
            case "UINT16", "INT32" -> number;
            case "INT64" -> (long) number;
            case "FLOAT64" -> (double) number;
            case "UUID" -> new Uuid(number, -number);
            default -> throw new IllegalArgumentException(name);
        };
    }
}
