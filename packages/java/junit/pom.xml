<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.kafka-playground</groupId>
    <artifactId>kafka-playground-parent</artifactId>
    <version>0.1.0</version>
  </parent>
  <artifactId>kafka-playground-junit</artifactId>
  <name>Kafka Playground for JUnit</name>

  <!-- The project that uses this library brings JUnit 5 or 6, and perhaps Spring 6 or 7. -->
  <dependencies>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter-api</artifactId><version>5.14.4</version><scope>provided</scope></dependency>
    <dependency><groupId>org.springframework</groupId><artifactId>spring-context</artifactId><version>7.0.9</version><scope>provided</scope></dependency>
    <dependency><groupId>org.springframework</groupId><artifactId>spring-test</artifactId><version>7.0.9</version><scope>provided</scope></dependency>
  </dependencies>

  <!-- Maven fetches only the program for the machine that it runs on. -->
  <profiles>
    <profile>
      <id>linux-x64</id>
      <activation><os><name>linux</name><arch>amd64</arch></os></activation>
      <dependencies>
        <dependency>
          <groupId>${project.groupId}</groupId><artifactId>kafka-playground-program</artifactId><version>${project.version}</version>
          <classifier>linux-x64</classifier><scope>runtime</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>linux-arm64</id>
      <activation><os><name>linux</name><arch>aarch64</arch></os></activation>
      <dependencies>
        <dependency>
          <groupId>${project.groupId}</groupId><artifactId>kafka-playground-program</artifactId><version>${project.version}</version>
          <classifier>linux-arm64</classifier><scope>runtime</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>macos-arm64</id>
      <activation><os><family>mac</family><arch>aarch64</arch></os></activation>
      <dependencies>
        <dependency>
          <groupId>${project.groupId}</groupId><artifactId>kafka-playground-program</artifactId><version>${project.version}</version>
          <classifier>macos-arm64</classifier><scope>runtime</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>windows-x64</id>
      <activation><os><family>windows</family><arch>amd64</arch></os></activation>
      <dependencies>
        <dependency>
          <groupId>${project.groupId}</groupId><artifactId>kafka-playground-program</artifactId><version>${project.version}</version>
          <classifier>windows-x64</classifier><scope>runtime</scope>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
