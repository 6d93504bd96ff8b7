// KafkaJS, driven by the class Remote of clients.py. Arguments: role, topic, settings as JSON.
const { readFileSync } = require("node:fs");
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka } = require("kafkajs");

const [role, topic, json] = process.argv.slice(2);
const settings = JSON.parse(json);
const kafka = new Kafka({
  clientId: settings["client.id"],
  brokers: settings["bootstrap.servers"].split(","),
  ssl: settings["ssl.ca.location"] && { ca: readFileSync(settings["ssl.ca.location"]) },
  requestTimeout: settings["request.timeout.ms"],
  logCreator: () => ({ log }) => console.error(log.message),
});
const client =
  role === "producer"
    ? kafka.producer()
    : kafka.consumer({
        groupId: settings["group.id"],
        sessionTimeout: settings["session.timeout.ms"],
        heartbeatInterval: settings["heartbeat.interval.ms"],
        rebalanceTimeout: settings["max.poll.interval.ms"],
        maxWaitTimeInMs: settings["fetch.max.wait.ms"],
      });

// KafkaJS calls a handler for each record. The handler returns when the next poll asks for more.
const waiting = [];
let current;
const eachMessage = ({ partition, message }) =>
  new Promise((done) => waiting.push({ position: `${partition} ${message.offset}`, done }));

const commands = {
  async open() {
    await client.connect();
    if (role === "producer") return;
    await client.subscribe({ topic, fromBeginning: settings["auto.offset.reset"] === "earliest" });
    const autoCommitInterval = settings["auto.commit.interval.ms"];
    await client.run({ eachMessage, autoCommit: settings["enable.auto.commit"], autoCommitInterval });
  },
  send(key, value) {
    client.send({ topic, messages: [{ key: key || null, value }] }).catch((error) => console.error(error.message));
  },
  async deliver(key, value) {
    const acks = settings["acks"];
    const [written] = await client.send({ topic, acks, messages: [{ key: key || null, value }] });
    return `${written.partition} ${written.baseOffset}`;
  },
  async poll() {
    current?.done();
    await sleep(0);
    if (waiting.length === 0) await sleep(100);
    current = waiting.shift();
    return current?.position;
  },
  commit: (partition, offset) => client.commitOffsets([{ topic, partition: Number(partition), offset }]),
  seek: (partition, offset) => client.seek({ topic, partition: Number(partition), offset }),
  async close() {
    for (const record of [current, ...waiting]) record?.done();
    await client.disconnect();
  },
};

(async () => {
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, ...rest] = line.split("\t");
    try {
      console.log("ok", (await commands[name](...rest)) ?? "");
    } catch (error) {
      console.log(JSON.stringify(error.message));
    }
  }
  process.exit();
})();
