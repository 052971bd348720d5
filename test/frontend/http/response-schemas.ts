/** Checks real responses against the OpenAPI document. */
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import * as assert from 'uvu/assert';

type Json = Readonly<Record<string, unknown>>;
type Content = Readonly<Record<string, { readonly schema: object }>>;
type Parameter = {
  readonly name: string;
  readonly in: string;
  readonly required?: boolean;
  readonly description?: string;
  readonly schema: Json;
};
type Operation = {
  readonly summary?: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<
    Record<string, { readonly description?: string; readonly content?: Content }>
  >;
};
export type Document = {
  readonly openapi: string;
  readonly info: { readonly title: string; readonly version: string };
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, object>> };
};

type JsonResponse = { readonly status: number; readonly type: string; readonly json: unknown };

/** The returned function takes a path of the document, with or without its parameters filled in. */
export function responseChecker(document: unknown) {
  const { paths, components } = document as Document;
  const ajv = new Ajv2020({ strict: false, validateSchema: false });
  const compiled = new Map<object, ValidateFunction>();
  return (method: string, path: string, { status, type, json }: JsonResponse): void => {
    const route = Object.keys(paths).find((each) =>
      new RegExp(`^${each.replaceAll(/\{\w+\}/g, '[^/]+')}$`).test(path),
    );
    const responses = paths[route ?? path]?.[method.toLowerCase()]?.responses ?? {};
    const schema = (responses[status] ?? responses['default'])?.content?.[type]?.schema;
    assert.ok(schema !== undefined, `${method} ${path}: ${status} ${type} is not described`);
    const validate = compiled.get(schema) ?? ajv.compile({ ...closed(schema), components });
    compiled.set(schema, validate);
    assert.ok(validate(json), `${method} ${path}: ${ajv.errorsText(validate.errors)}`);
  };
}

/** Objects of named members take no others, so that a field nobody described is found. */
function closed(schema: object): object {
  const { properties, anyOf, items, ...rest } = schema as {
    properties?: Record<string, object>;
    anyOf?: object[];
    items?: object;
  };
  const inner = Object.entries(properties ?? {}).map(([name, value]) => [name, closed(value)]);
  const isClosed = inner.length > 0 && !('additionalProperties' in rest);
  return {
    ...rest,
    ...(properties === undefined ? {} : { properties: Object.fromEntries(inner) }),
    ...(isClosed ? { additionalProperties: false } : {}),
    ...(anyOf === undefined ? {} : { anyOf: anyOf.map(closed) }),
    ...(items === undefined ? {} : { items: closed(items) }),
  };
}
