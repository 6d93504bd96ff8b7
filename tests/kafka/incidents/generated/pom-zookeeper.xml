<?xml version="1.0" encoding="UTF-8"?>
<!-- The class path of a Kafka release with ZooKeeper. Set kafka.version on the command line. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>kdissect.tests</groupId>
  <artifactId>kafka-with-zookeeper</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <version>${kafka.version}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
