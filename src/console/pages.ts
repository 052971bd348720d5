/** The pages of the console and its navigation. */
import type { ComponentType } from 'preact';
import { BindingsPage } from './admin/bindings-page.js';
import { ConnectionsPage } from './admin/connections-page.js';
import { ExchangesPage } from './admin/exchanges-page.js';
import { SecurityPage } from './admin/security-page.js';
import { BacklogsPage } from './backlogs/backlogs-page.js';
import { ClusterPage } from './cluster/cluster-page.js';
import { GroupPage } from './groups/group-page.js';
import { GroupsPage } from './groups/groups-page.js';
import { QueuePage } from './queues/queue-page.js';
import { QueuesPage } from './queues/queues-page.js';
import { TopicConfigsPage } from './topics/topic-configs.js';
import { TopicList } from './topics/topic-list.js';
import { TopicMessages } from './topics/topic-messages.js';
import { TopicPartitions } from './topics/topic-partitions.js';
import { TracePage } from './trace/trace-page.js';
import type { PageProps } from './router.js';

export const PAGES: Readonly<Record<string, ComponentType<PageProps>>> = {
  '/': ClusterPage,
  '/topics': TopicList,
  '/topics/:topic': TopicPartitions,
  '/topics/:topic/messages': TopicMessages,
  '/topics/:topic/configs': TopicConfigsPage,
  '/groups': GroupsPage,
  '/groups/:group': GroupPage,
  '/queues': QueuesPage,
  '/queues/:topic': QueuePage,
  '/trace': TracePage,
  '/backlogs': BacklogsPage,
  '/exchanges': ExchangesPage,
  '/exchanges/bindings': BindingsPage,
  '/connections': ConnectionsPage,
  '/users': SecurityPage,
};

/** Pressing `g` and then `key` opens a section. */
export const SECTIONS = [
  { path: '/', label: 'Cluster', key: 'c' },
  { path: '/topics', label: 'Topics', key: 't' },
  { path: '/groups', label: 'Groups', key: 'g' },
  { path: '/queues', label: 'Queues', key: 'q' },
  { path: '/backlogs', label: 'Backlogs', key: 'b' },
  { path: '/trace', label: 'Trace', key: 'r' },
  { path: '/exchanges', label: 'Exchanges', key: 'e' },
  { path: '/connections', label: 'Connections', key: 'n' },
  { path: '/users', label: 'Users', key: 'u' },
] as const;
