/** The service under test: reads `orders` and writes an invoice for each to `invoices`. */

/** Returns a function that stops the service. */
export async function startBilling(kafka) {
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 200 });
  const producer = kafka.producer();
  await Promise.all([consumer.connect(), producer.connect()]);
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => {
      const { order, cents } = JSON.parse(message.value);
      const invoice = { order, cents, vat: Math.round(cents * 0.19) };
      await producer.send({ topic: 'invoices', messages: [{ value: JSON.stringify(invoice) }] });
    },
  });
  return async () => {
    await consumer.disconnect();
    await producer.disconnect();
  };
}
