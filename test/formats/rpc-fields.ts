/**
 * Asks the compiler for every RPC method that src/ declares, and for the fields of its request and
 * response. Unlike a sample, a type also has the optional fields and every member of a union.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Node, ObjectLiteralExpression } from 'typescript/unstable/ast';
import { isObjectLiteralExpression, isPropertyAssignment } from 'typescript/unstable/ast/is';
import { API, type Project, type Type, type TypeReference } from 'typescript/unstable/sync';
import { DISPATCHER_METHODS } from '#src/delivery/dispatcher-rpc.js';

/** A path such as `move request<check>.sizes[]`, and one type that the value there may have. */
export type Field = readonly [path: string, type: string];

/** Its methods come from a factory, and {@link dispatcherFields} lists them. */
const DISPATCHER_FILE = 'delivery/dispatcher-rpc.ts';

/** The `partition` method declares no response type, because it depends on the request. */
const PARTITION_RESPONSES = {
  produce: 'ProduceOutcome',
  fetch: 'FetchOutcome',
  extent: 'Extent',
  offset: 'OffsetResult',
  'epoch-end': 'EpochEndResult',
};

export function rpcFields(sourceDirectory: string): Field[] {
  const api = new API({ cwd: sourceDirectory });
  try {
    const config = join(sourceDirectory, 'tsconfig.json');
    const project = must(api.updateSnapshot({ openProjects: [config] }).getProject(config), config);
    const types = new Types(project, sourceDirectory);
    const files = readdirSync(sourceDirectory, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && file !== DISPATCHER_FILE)
      .filter((file) => /\bisResponse\b/.test(readFileSync(join(sourceDirectory, file), 'utf8')));
    return [
      ...files.flatMap((file) => declaredFields(types, file)),
      ...dispatcherFields(types),
      ...Object.entries(PARTITION_RESPONSES).flatMap(([kind, name]) =>
        types.fields(`partition response<${kind}>`, types.exported('partition/access.ts', name)),
      ),
    ];
  } finally {
    api.close();
  }
}

function declaredFields(types: Types, file: string): Field[] {
  const { checker } = types.project;
  return objectLiterals(types.sourceFile(file)).flatMap((literal) => {
    const type = must(checker.getTypeAtLocation(literal), file);
    if (checker.getPropertyOfType(type, 'isResponse') === undefined) return [];
    const name = literal.properties
      .filter(isPropertyAssignment)
      .filter((property) => property.name.getText() === 'name')
      .map(({ initializer }) => checker.getTypeAtLocation(initializer))[0];
    const [request, response] = checker.getContextualType(literal)?.getAliasTypeArguments() ?? [];
    if (!name?.isStringLiteralType() || request === undefined || response === undefined) {
      throw new Error(`${file}: declare an RPC method as an RpcMethod with a literal name`);
    }
    return [
      ...types.fields(`${name.value} request`, request),
      ...types.fields(`${name.value} response`, response),
    ];
  });
}

function dispatcherFields(types: Types): Field[] {
  const calls = types.exported('delivery/dispatcher-calls.ts', 'DispatcherCalls');
  const error = types.exported('delivery/dispatcher-calls.ts', 'DispatcherError');
  const target = types.property(types.exported(DISPATCHER_FILE, 'TargetedCall'), 'target');
  return Object.entries(DISPATCHER_METHODS).flatMap(([key, { name }]) => {
    const pair = types.property(calls, key);
    return [
      ...types.fields(`${name} request.target`, target),
      ...types.fields(`${name} request.request`, types.property(pair, '0')),
      ...types.fields(`${name} response`, types.property(pair, '1')),
      ...types.fields(`${name} response`, error),
    ];
  });
}

function objectLiterals(node: Node, found: ObjectLiteralExpression[] = []) {
  if (isObjectLiteralExpression(node)) found.push(node);
  node.forEachChild((child) => void objectLiterals(child, found));
  return found;
}

class Types {
  readonly project: Project;
  readonly #directory: string;

  constructor(project: Project, directory: string) {
    this.project = project;
    this.#directory = directory;
  }

  sourceFile(file: string): Node {
    return must(this.project.program.getSourceFile(join(this.#directory, file)), file);
  }

  exported(file: string, name: string): Type {
    const { checker } = this.project;
    const module = must(checker.getSymbolAtLocation(this.sourceFile(file)), file);
    const symbol = must(checker.getMemberInModuleExports(module, name), `${name} in ${file}`);
    return checker.getDeclaredTypeOfSymbol(symbol);
  }

  property(type: Type, name: string): Type {
    const { checker } = this.project;
    return must(checker.getTypeOfSymbol(must(checker.getPropertyOfType(type, name), name)), name);
  }

  /** `parents` ends the walk of a recursive type. */
  fields(path: string, type: Type, parents: readonly Type[] = []): Field[] {
    const { checker } = this.project;
    if (parents.includes(type)) return [[path, 'recursive']];
    const walk = (suffix: string, part: Type) =>
      this.fields(path + suffix, part, [...parents, type]);
    if (type.isUnionType()) return type.getTypes().flatMap((member) => walk('', member));
    const scalar = this.#scalar(type);
    if (scalar !== null) return [[path, scalar]];
    if (checker.isArrayLikeType(type)) {
      const elements = checker.getTypeArguments(type as TypeReference);
      const isList = checker.isArrayType(type);
      return elements.flatMap((element, index) => walk(`[${isList ? '' : index}]`, element));
    }
    const names = checker.getPropertiesOfType(type).map(({ name }) => name);
    const kind = names.includes('kind') ? this.property(type, 'kind') : null;
    const variant = kind?.isStringLiteralType() ? `<${kind.value}>` : '';
    return [
      ...names.flatMap((name) => walk(`${variant}.${name}`, this.property(type, name))),
      ...checker.getIndexInfosOfType(type).flatMap(({ valueType }) => walk('.*', valueType)),
    ];
  }

  /** Null for a type that has fields or elements. */
  #scalar(type: Type): string | null {
    if (type.isIntersectionType()) {
      // A branded unit travels as its primitive.
      const primitive = type.getTypes().find((part) => !part.isObjectType());
      return primitive === undefined ? null : this.#scalar(primitive);
    }
    if (!type.isObjectType()) return this.project.checker.typeToString(type);
    return ['Uint8Array', 'Buffer'].includes(type.getSymbol()?.name ?? '') ? 'bytes' : null;
  }
}

function must<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`the compiler does not know ${what}`);
  return value;
}
