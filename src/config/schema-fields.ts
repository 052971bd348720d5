/** Field types of cluster.yml. The keyword `expected` describes a valid value in error messages. */
import Type, { type TProperties } from 'typebox';

export const port = (description: string) =>
  Type.Optional(Type.Integer({ minimum: 1, maximum: 65_535, description }));

/** `{id}` stands for the node id. */
export const host = (description: string) =>
  Type.Optional(
    Type.String({
      minLength: 1,
      maxLength: 255,
      pattern: '^([A-Za-z0-9._:-]|\\{id\\})+$',
      expected: 'a host name or an IP address',
      description,
    }),
  );

export const text = (maxLength: number, description: string) =>
  Type.String({ minLength: 1, maxLength, description });

export const flag = (description: string) => Type.Optional(Type.Boolean({ description }));

export const choice = <T extends string>(choices: readonly T[], description = '') =>
  Type.Unsafe<T>({ enum: choices, description });

export const mapping = <P extends TProperties>(properties: P, description = '') =>
  Type.Object(properties, { additionalProperties: false, description });
