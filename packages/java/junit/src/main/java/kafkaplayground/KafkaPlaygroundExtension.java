package kafkaplayground;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;
import org.opentest4j.TestAbortedException;

/** Starts a cluster when a test first asks for it, checks it after the test, and stops it. */
final class KafkaPlaygroundExtension implements ParameterResolver, AfterTestExecutionCallback, AfterEachCallback, AfterAllCallback {
    /** The clusters that belong to the application contexts of Spring tests, by test class. */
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
        var ofSpring = OF_SPRING.get(context.getRequiredTestClass());
        if (ofSpring != null && annotated.getTestMethod().isPresent()) {
            throw new ExtensionConfigurationException("In a Spring test, put @KafkaPlayground only on the class.");
        } else if (ofSpring != null) {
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
    public void afterTestExecution(ExtensionContext context) {
        var isShared = annotation(annotatedContext(context)).orElseThrow().shared();
        var cluster = ownCluster(context).or(() -> Optional.ofNullable(isShared ? null : OF_SPRING.get(context.getRequiredTestClass())));
        var failure = context.getExecutionException().orElse(null);
        if (failure == null) {
            cluster.ifPresent(KafkaCluster::verify);
        } else if (!(failure instanceof TestAbortedException)) {
            cluster.ifPresent(running -> System.err.println("Kafka report:\n" + running.report().text()));
        }
    }

    @Override
    public void afterEach(ExtensionContext context) {
        ownCluster(context).ifPresent(KafkaCluster::close);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        ownCluster(context).ifPresent(cluster -> {
            try (cluster) {
                cluster.verify();
            }
        });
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
