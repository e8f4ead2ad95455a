/** Creates the stream and its consumers. It fails until the brokers have elected a leader, and can be run again. */
import { AckPolicy, DiscardPolicy, RetentionPolicy } from "@nats-io/jetstream";
import { nanos } from "@nats-io/transport-node";
import { connection, STREAM, stream, SUBJECTS } from "./common/broker.js";
import { ports } from "./common/settings.js";

/** A full stream rejects new messages, which then wait in their outbox. */
const STREAM_BYTES_MAX = 256 * 2 ** 20;
/** A message is redelivered until it is this old. */
const MESSAGE_AGE_MS_MAX = 24 * 3600 * 1000;
const UNACKNOWLEDGED_MESSAGES_MAX = 1024;
const REDELIVERY_MS = 1000;

const manager = await stream.jetstreamManager();
await manager.streams.add({
  name: STREAM,
  subjects: [`${STREAM}.*`],
  num_replicas: ports.nats.length,
  retention: RetentionPolicy.Workqueue,
  discard: DiscardPolicy.New,
  max_bytes: STREAM_BYTES_MAX,
  max_age: nanos(MESSAGE_AGE_MS_MAX),
});
for (const [service, subject] of Object.entries(SUBJECTS)) {
  await manager.consumers.add(STREAM, {
    durable_name: service,
    filter_subject: subject,
    ack_policy: AckPolicy.Explicit,
    ack_wait: nanos(REDELIVERY_MS),
    max_ack_pending: UNACKNOWLEDGED_MESSAGES_MAX,
  });
}
await connection.close();
