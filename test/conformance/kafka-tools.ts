/** Runs Kafka's command line tools in one long-running JVM (java/Tools.java). */
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { Child } from '../support/child.js';
import { javaArguments } from '../support/clients.js';
import type { Command } from '../support/program.js';
import { waitFor } from '../support/wait-for.js';
import { REPOSITORY } from '../tidy/source-tree.js';

const SOURCE = join(REPOSITORY, 'test/conformance/java/Tools.java');

const TOOLS = {
  acls: 'org.apache.kafka.tools.AclCommand',
  topics: 'org.apache.kafka.tools.TopicCommand',
  quorum: 'org.apache.kafka.tools.MetadataQuorumCommand',
  configs: 'kafka.admin.ConfigCommand',
  reassign: 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  features: 'org.apache.kafka.tools.FeatureCommand',
  offsets: 'org.apache.kafka.tools.GetOffsetShell',
  producerPerformance: 'org.apache.kafka.tools.ProducerPerformance',
  shareConsumer: 'org.apache.kafka.tools.consumer.ConsoleShareConsumer',
  shareGroups: 'org.apache.kafka.tools.consumer.group.ShareGroupCommand',
  transactions: 'org.apache.kafka.tools.TransactionsCommand',
} as const;

type Tool = keyof typeof TOOLS;

export class KafkaTools {
  readonly #common: readonly string[];
  readonly #java: Command;
  #jvm: Child | null = null;

  /** Every tool gets the `common` arguments. */
  constructor(common: readonly string[], java: Command = ['java']) {
    this.#common = common;
    this.#java = java;
  }

  async run(tool: Tool, ...args: string[]): Promise<{ status: number; lines: string[] }> {
    const [file, ...prefix] = this.#java;
    this.#jvm ??= new Child(file, [...prefix, ...javaArguments(), SOURCE]);
    const { lines } = this.#jvm;
    const from = lines.length;
    this.#jvm.send([TOOLS[tool], ...this.#common, ...args].join('\t'));
    const ending = (): string | null =>
      lines.length > from ? (/^exit (\d+)$/.exec(lines.at(-1) ?? '')?.[1] ?? null) : null;
    const status = await waitFor(`${tool} ${args.join(' ')}`, ending, { timeoutMs: 90_000 });
    return { status: Number(status), lines: lines.slice(from, -1).filter((line) => line !== '') };
  }

  /** The output of a run that must succeed. */
  async linesOf(tool: Tool, ...args: string[]): Promise<string[]> {
    const { status, lines } = await this.run(tool, ...args);
    assert.is(status, 0, `${tool} ${args.join(' ')}\n${lines.join('\n')}`);
    return lines;
  }

  async close(): Promise<void> {
    await this.#jvm?.kill();
  }
}
