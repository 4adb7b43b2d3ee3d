package kafkaplayground;

import static kafkaplayground.KafkaPlaygroundExtension.OF_SPRING;
import static kafkaplayground.KafkaPlaygroundExtension.annotatedClass;

import java.util.List;
import org.junit.platform.commons.support.AnnotationSupport;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.test.annotation.DirtiesContext.HierarchyMode;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;
import org.springframework.test.context.support.DependencyInjectionTestExecutionListener;

/** Starts a cluster with the application context of a Spring test, and replaces both after each test. Only Spring loads this class. */
final class SpringSupport implements ContextCustomizerFactory, TestExecutionListener, Ordered {
    private static final String NAME = "kafkaPlayground";

    /** Spring reuses a context for equal customizers, so the class keeps the cluster of one test class away from the others. */
    private record Customizer(Class<?> testClass) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
            var settings = annotation(testClass);
            var cluster = KafkaCluster.launch(settings.value(), settings.options());
            OF_SPRING.put(testClass, cluster);
            // Spring Boot maps the names of environment variables to properties only if the source's name has this ending.
            var name = NAME + "-" + StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
            context.getEnvironment().getPropertySources().addFirst(new SystemEnvironmentPropertySource(name, cluster.variables()));
            // Beans are destroyed in reverse order, so the cluster outlives its clients.
            var beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
            beans.registerSingleton(NAME, cluster);
            beans.registerDisposableBean(NAME, () -> {
                OF_SPRING.remove(testClass, cluster);
                cluster.close();
            });
        }
    }

    /** After a test, listeners run in reverse order. The cluster must be checked before {@code @DirtiesContext} stops it. */
    @Override
    public int getOrder() {
        return 3500;
    }

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
        return annotation(testClass) == null ? null : new Customizer(annotatedClass(testClass));
    }

    @Override
    public void beforeTestClass(TestContext test) {
        var settings = annotation(test.getTestClass());
        if (settings != null && settings.shared()) {
            test.getApplicationContext(); // `@BeforeAll` must get this context's cluster.
        }
    }

    @Override
    public void beforeTestMethod(TestContext test) {
        if (AnnotationSupport.isAnnotated(test.getTestMethod(), KafkaPlayground.class)) {
            throw new IllegalStateException("In a Spring test, put @KafkaPlayground on the class. The context starts before the method is known.");
        }
    }

    @Override
    public void afterTestMethod(TestContext test) {
        var cluster = OF_SPRING.get(annotatedClass(test.getTestClass()));
        if (cluster != null && !annotation(test.getTestClass()).shared()) {
            try {
                KafkaPlaygroundExtension.check(cluster, test.getTestException());
            } finally {
                test.markApplicationContextDirty(HierarchyMode.CURRENT_LEVEL);
                test.setAttribute(DependencyInjectionTestExecutionListener.REINJECT_DEPENDENCIES_ATTRIBUTE, true);
            }
        }
    }

    @Override
    public void afterTestClass(TestContext test) {
        var cluster = OF_SPRING.get(test.getTestClass());
        if (cluster != null) {
            try {
                if (annotation(test.getTestClass()).shared()) {
                    cluster.verify();
                }
            } finally {
                test.markApplicationContextDirty(HierarchyMode.CURRENT_LEVEL);
            }
        }
    }

    private static KafkaPlayground annotation(Class<?> testClass) {
        return AnnotationSupport.findAnnotation(annotatedClass(testClass), KafkaPlayground.class).orElse(null);
    }
}
