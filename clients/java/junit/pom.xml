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
  <artifactId>muniment-junit</artifactId>
  <description>A JUnit extension that runs a development ledger.</description>

  <dependencies>
    <dependency>
      <groupId>example.muniment</groupId>
      <artifactId>muniment-client</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <!-- The user's project chooses the version, which must match its JUnit engine. -->
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
