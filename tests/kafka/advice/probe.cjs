// Prints the partitions that kafkajs selects for keys. Arguments: PARTITIONS HEX_KEY...
const { Partitioners } = require("kafkajs");

const [count, ...keys] = process.argv.slice(2);
const partitionMetadata = Array.from({ length: Number(count) }, (_, partitionId) => ({ partitionId, leader: 1 }));
const place = (partitioner) =>
  keys.map((key) => partitioner({ topic: "orders", partitionMetadata, message: { key: Buffer.from(key, "hex") } }));
const partitions = {
  murmur2: place(Partitioners.DefaultPartitioner()),
  "kafkajs-legacy": place(Partitioners.LegacyPartitioner()),
};
console.log(JSON.stringify({ kafkajs: { partitions } }));
