/** Runs the pods of the rendered Helm chart. */
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import * as assert from 'uvu/assert';
import { parseAllDocuments } from 'yaml';
import { NODE_IDS } from '../packages/deployment.js';
import { renderChart } from './files.js';
import { initCluster } from './operator.js';
import { newVolume, type Sandbox } from './sandbox.js';
import { SandboxCluster } from './sandbox-cluster.js';

const PROBES = ['startupProbe', 'livenessProbe', 'readinessProbe'] as const;
const POD_INDEX = "metadata.labels['apps.kubernetes.io/pod-index']";

type Probe = { httpGet: { scheme: string; port: string; path: string } };
type Container = Record<(typeof PROBES)[number], Probe> & {
  args: string[];
  env: { name: string; valueFrom: { fieldRef: { fieldPath: string } } }[];
  ports: { name: string; containerPort: number }[];
  volumeMounts: { name: string; mountPath: string; readOnly?: boolean }[];
};
type Pod = {
  containers: [Container];
  securityContext: { runAsUser: number; runAsGroup: number; fsGroup: number };
  terminationGracePeriodSeconds: number;
  volumes: { name: string; secret?: { defaultMode: number } }[];
};
type Files = Record<string, string>;
type VolumeFiles = { configMap: Files; secret: Files };

export async function runChart(image: Sandbox): Promise<void> {
  const text = await renderChart('--set=settings.num\\.shards=2');
  // Kubernetes reads YAML 1.1, where 0440 is octal.
  const manifests = parseAllDocuments(text, { version: '1.1' }).map((document) => document.toJS());
  const { StatefulSet, ConfigMap, Service } = Object.fromEntries(manifests.map((m) => [m.kind, m]));
  const { metadata, spec } = StatefulSet;
  const pod: Pod = spec.template.spec;
  assert.equal([spec.ordinals.start, spec.replicas, spec.podManagementPolicy], [1, 3, 'Parallel']);
  assert.is(spec.serviceName, Service.metadata.name);
  assert.equal(Service.spec.selector, spec.template.metadata.labels);
  const nameOf = (id: number) =>
    `${metadata.name}-${id}.${spec.serviceName}.${metadata.namespace}.svc.cluster.local`;

  await SandboxCluster.run(nameOf, async (cluster) => {
    const { dir, cli } = await initCluster(cluster, image, NODE_IDS.map(nameOf));
    const files = { configMap: ConfigMap.data, secret: secretOf(dir) };
    await cluster.verify((id) => {
      const sandbox = sandboxOf(image, pod, id, files);
      const probe = () => runProbes(cluster, pod.containers[0], id);
      return { sandbox, probe, stopSeconds: pod.terminationGracePeriodSeconds };
    }, cli);
  });
}

/** The files that NOTES.txt puts in the Secret. */
function secretOf(dir: string): Files {
  const certs = readdirSync(join(dir, 'certs')).map((name) => `certs/${name}`);
  const read = (path: string) => [basename(path), readFileSync(join(dir, path), 'utf8')];
  return Object.fromEntries([...certs, 'admin.credentials'].map(read));
}

function sandboxOf(image: Sandbox, pod: Pod, id: number, files: VolumeFiles): Sandbox {
  const [{ env, args, volumeMounts }] = pod.containers;
  const { runAsUser, runAsGroup } = pod.securityContext;
  for (const { valueFrom } of env) assert.is(valueFrom.fieldRef.fieldPath, POD_INDEX);
  const expand = (arg: string) => (env.some(({ name }) => arg === `$(${name})`) ? `${id}` : arg);
  const mounts = volumeMounts.map(({ name, mountPath, readOnly }) => {
    return { source: volumeOf(pod, name, files), target: mountPath, isWritable: readOnly !== true };
  });
  return {
    user: `${runAsUser}:${runAsGroup}`,
    env: [...image.env, ...env.map(({ name }) => `${name}=${id}`)],
    mounts: [...image.mounts, ...mounts],
    command: [...image.command, ...args.map(expand)],
  };
}

/** As the kubelet lays it out: owned by root and fsGroup, with a symbolic link for each file. */
function volumeOf(pod: Pod, name: string, files: VolumeFiles): string {
  const { fsGroup } = pod.securityContext;
  const path = newVolume();
  chownSync(path, 0, fsGroup);
  chmodSync(path, 0o2775);
  const volume = pod.volumes.find((one) => one.name === name);
  if (volume === undefined) {
    mkdirSync(join(path, 'lost+found'), 0o700);
    return path;
  }
  mkdirSync(join(path, '..data'));
  for (const [file, text] of Object.entries(volume.secret ? files.secret : files.configMap)) {
    writeFileSync(join(path, '..data', file), text, { mode: volume.secret?.defaultMode ?? 0o644 });
    symlinkSync(join('..data', file), join(path, file));
  }
  return path;
}

function runProbes(cluster: SandboxCluster, container: Container, id: number): Promise<string[]> {
  const responses = PROBES.map((probe) => {
    const { scheme, port, path } = container[probe].httpGet;
    const named = container.ports.find(({ name }) => name === port);
    assert.ok(named, `the container has no port ${port}`);
    return cluster.httpGet(id, scheme, named.containerPort, path);
  });
  return Promise.all(responses);
}
