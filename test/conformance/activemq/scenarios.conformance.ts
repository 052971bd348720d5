/**
 * ActiveMQ's JMS clients give the same results on three lograft nodes as on ActiveMQ 6.3.3, apart
 * from the documented differences. For debugging, these select a subset:
 *
 *     ACTIVEMQ_CLIENTS=5.19.1,6.3.3
 *     ACTIVEMQ_BROKERS=lograft,activemq
 *     ACTIVEMQ_SCENARIOS=durable,poison
 *
 * time limit: 900 s
 */
import { test } from 'uvu';
import { selectedBy } from '../jvm.js';
import { testScenarios } from './scenarios.js';

await testScenarios(
  selectedBy('ACTIVEMQ_BROKERS', ['lograft', 'activemq']),
  selectedBy('ACTIVEMQ_CLIENTS', ['5.19.1', '6.3.3']),
);

test.run();
