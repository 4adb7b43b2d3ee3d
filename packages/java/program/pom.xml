<!-- One jar for each folder in -Dprograms=FOLDER. The folder PLATFORM has the program as kafka-playground-PLATFORM. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.kafka-playground</groupId>
    <artifactId>kafka-playground-parent</artifactId>
    <version>0.1.0</version>
  </parent>
  <artifactId>kafka-playground-program</artifactId>
  <packaging>pom</packaging>
  <name>Kafka Playground program</name>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration><skipIfEmpty>true</skipIfEmpty></configuration>
        <executions>
          <execution>
            <id>linux-x64</id>
            <goals><goal>jar</goal></goals>
            <configuration><classifier>linux-x64</classifier><classesDirectory>${programs}/linux-x64</classesDirectory></configuration>
          </execution>
          <execution>
            <id>linux-arm64</id>
            <goals><goal>jar</goal></goals>
            <configuration><classifier>linux-arm64</classifier><classesDirectory>${programs}/linux-arm64</classesDirectory></configuration>
          </execution>
          <execution>
            <id>macos-x64</id>
            <goals><goal>jar</goal></goals>
            <configuration><classifier>macos-x64</classifier><classesDirectory>${programs}/macos-x64</classesDirectory></configuration>
          </execution>
          <execution>
            <id>macos-arm64</id>
            <goals><goal>jar</goal></goals>
            <configuration><classifier>macos-arm64</classifier><classesDirectory>${programs}/macos-arm64</classesDirectory></configuration>
          </execution>
          <execution>
            <id>windows-x64</id>
            <goals><goal>jar</goal></goals>
            <configuration><classifier>windows-x64</classifier><classesDirectory>${programs}/windows-x64</classesDirectory></configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
