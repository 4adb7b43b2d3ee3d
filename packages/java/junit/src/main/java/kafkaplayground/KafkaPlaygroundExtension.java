package kafkaplayground;

import java.lang.reflect.Modifier;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;
import org.opentest4j.TestAbortedException;

/** Starts a cluster when a test first asks for it, checks it after the test, and stops it. */
final class KafkaPlaygroundExtension implements ParameterResolver, AfterEachCallback, AfterAllCallback {
    /** The clusters that belong to the application contexts of Spring tests, by {@link #annotatedClass}. */
    static final Map<Class<?>, KafkaCluster> OF_SPRING = new ConcurrentHashMap<>();
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(KafkaPlaygroundExtension.class);

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == KafkaCluster.class;
    }

    @Override
    public KafkaCluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
        var annotated = annotatedContext(context);
        var settings = annotation(annotated).orElseThrow();
        var ofSpring = OF_SPRING.get(annotatedClass(context.getRequiredTestClass()));
        if (ofSpring != null) {
            return ofSpring;
        } else if (context.getTestMethod().isEmpty() && !settings.shared()) {
            throw new ExtensionConfigurationException(
                "Each test has its own KafkaCluster. To have one in a constructor or in @BeforeAll, use @KafkaPlayground(shared = true).");
        }
        var owner = settings.shared() && annotated.getTestMethod().isEmpty() ? annotated : context;
        return owner.getStore(NAMESPACE)
            .getOrComputeIfAbsent(owner.getUniqueId(), id -> KafkaCluster.launch(settings.value(), settings.options()), KafkaCluster.class);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        if (annotation(context).isPresent() && ownCluster(context).isEmpty() && context.getExecutionException().isEmpty()) {
            throw new ExtensionConfigurationException("The test has @KafkaPlayground, but no parameter of the type KafkaCluster.");
        }
        ownCluster(context).ifPresent(cluster -> {
            try (cluster) {
                check(cluster, context.getExecutionException().orElse(null));
            }
        });
    }

    @Override
    public void afterAll(ExtensionContext context) {
        ownCluster(context).ifPresent(cluster -> {
            try (cluster) {
                cluster.verify();
            }
        });
    }

    /** Fails a test that has passed if its run has not. For a test that has failed itself, prints the report. */
    static void check(KafkaCluster cluster, Throwable failure) {
        if (failure == null) {
            cluster.verify();
        } else if (!(failure instanceof TestAbortedException)) {
            System.err.println("Kafka report:\n" + cluster.report().text());
        }
    }

    /** The test class itself, or the enclosing class whose annotation a nested test uses. */
    static Class<?> annotatedClass(Class<?> testClass) {
        var isNested = testClass.isMemberClass() && !Modifier.isStatic(testClass.getModifiers());
        return isNested && !AnnotationSupport.isAnnotated(testClass, KafkaPlayground.class) ? annotatedClass(testClass.getEnclosingClass()) : testClass;
    }

    private static Optional<KafkaCluster> ownCluster(ExtensionContext context) {
        return Optional.ofNullable(context.getStore(NAMESPACE).get(context.getUniqueId(), KafkaCluster.class));
    }

    /** The closest method or class that has the annotation. */
    private static ExtensionContext annotatedContext(ExtensionContext context) {
        return Stream.iterate(context, outer -> outer.getParent().orElseThrow()).filter(outer -> annotation(outer).isPresent()).findFirst().orElseThrow();
    }

    private static Optional<KafkaPlayground> annotation(ExtensionContext context) {
        return AnnotationSupport.findAnnotation(context.getElement(), KafkaPlayground.class);
    }
}
