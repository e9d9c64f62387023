<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>example.muniment</groupId>
    <artifactId>muniment-parent</artifactId>
    <version>0.7.0</version>
  </parent>
  <artifactId>muniment-proto</artifactId>
  <description>The messages generated from the schema, package muniment.v1. No gRPC.</description>

  <dependencies>
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
      <version>${protobuf.generator.version}</version>
    </dependency>
    <dependency>
      <!-- The version that gRPC depends on, whose messages run on the generator's protobuf-java. -->
      <groupId>com.google.api.grpc</groupId>
      <artifactId>proto-google-common-protos</artifactId>
      <version>2.64.1</version>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.xolstice.maven.plugins</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
        <executions>
          <execution>
            <goals>
              <goal>compile</goal>
            </goals>
            <configuration>
              <!-- The plugin would keep the output of another version of protoc. -->
              <outputDirectory>
                ${project.build.directory}/generated-sources/protoc-${protobuf.generator.version}
              </outputDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
