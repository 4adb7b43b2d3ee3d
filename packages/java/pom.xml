<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.github.kafka-playground</groupId>
  <artifactId>kafka-playground-parent</artifactId>
  <version>0.1.0</version>
  <packaging>pom</packaging>
  <name>Kafka Playground</name>
  <description>A simulated Kafka cluster with real failures for each JUnit test, without Docker.</description>
  <!-- The release workflow fills in the owner and the repository. -->
  <url>https://github.com/OWNER/REPOSITORY</url>
  <scm><url>https://github.com/OWNER/REPOSITORY</url></scm>
  <developers><developer><name>OWNER</name></developer></developers>
  <licenses>
    <license><name>MIT</name><url>https://spdx.org/licenses/MIT.html</url></license>
    <license><name>Apache-2.0</name><url>https://spdx.org/licenses/Apache-2.0.html</url></license>
  </licenses>

  <modules>
    <module>program</module>
    <module>junit</module>
  </modules>

  <properties>
    <maven.compiler.release>17</maven.compiler.release>
    <maven.install.skip>true</maven.install.skip>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <build>
    <pluginManagement>
      <plugins>
        <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.14.1</version></plugin>
        <plugin><artifactId>maven-deploy-plugin</artifactId><version>3.1.4</version></plugin>
        <plugin><artifactId>maven-install-plugin</artifactId><version>3.1.4</version></plugin>
        <plugin><artifactId>maven-jar-plugin</artifactId><version>3.4.2</version></plugin>
        <plugin><artifactId>maven-resources-plugin</artifactId><version>3.3.1</version></plugin>
        <plugin><artifactId>maven-surefire-plugin</artifactId><version>3.5.4</version></plugin>
      </plugins>
    </pluginManagement>
  </build>

  <profiles>
    <!-- Adds what Maven Central requires, and publishes there. -->
    <profile>
      <id>central</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-source-plugin</artifactId>
            <version>3.3.1</version>
            <executions><execution><goals><goal>jar-no-fork</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <artifactId>maven-javadoc-plugin</artifactId>
            <version>3.12.0</version>
            <configuration><doclint>all,-missing</doclint></configuration>
            <executions><execution><goals><goal>jar</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <artifactId>maven-gpg-plugin</artifactId>
            <version>3.2.8</version>
            <executions><execution><goals><goal>sign</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <groupId>org.sonatype.central</groupId>
            <artifactId>central-publishing-maven-plugin</artifactId>
            <version>0.11.0</version>
            <extensions>true</extensions>
            <configuration><autoPublish>true</autoPublish></configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
