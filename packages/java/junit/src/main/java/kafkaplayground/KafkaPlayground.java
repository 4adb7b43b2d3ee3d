package kafkaplayground;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives each test a fresh {@link KafkaCluster} as a parameter, and fails the test if its run breaks a promise.
 *
 * <p>On the class of a Spring test, it also sets the bootstrap servers of all of Spring's Kafka clients, and makes the cluster a bean.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(KafkaPlaygroundExtension.class)
public @interface KafkaPlayground {
    /** The scenario that creates the brokers, topics, promises and faults. The default is three brokers. */
    String value() default "";

    /** Further arguments of {@code kafka-playground serve}, such as {@code {"--user", "alice:secret"}}. */
    String[] options() default {};

    /** Whether all tests of the class use one cluster. {@code @BeforeAll} can then have it too, and it is checked after the last test. */
    boolean shared() default false;
}
