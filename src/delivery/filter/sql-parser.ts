/**
 * Compiles the subset of SQL-92 that JMS selectors and RocketMQ filters use into closures. Pure.
 *
 *     condition  = and { OR and }            and     = not { AND not }
 *     not        = NOT not | predicate       sum     = product { (+ | -) product }
 *     predicate  = sum [ comparison sum      product = operand { (* | / | %) operand }
 *                  | IS [NOT] NULL           operand = name | literal | (+ | -) operand
 *                  | [NOT] BETWEEN sum AND sum         | ( condition )
 *                  | [NOT] IN ( sum, ... )
 *                  | [NOT] LIKE string [ESCAPE string] ]
 */
import { type Dialect, filterError, numberOf, type Token, tokenize } from './sql-tokens.js';
import {
  and,
  arithmetic,
  compileLike,
  equal,
  not,
  type Operator,
  or,
  ordering,
  textOf,
  toBoolean,
  type Value,
} from './sql-values.js';

/** Returns null for a property that the message does not have. */
export type Properties = (name: string) => Value;

/** A property's type is known only when a message is tested. */
type Type = 'condition' | 'number' | 'string' | 'any';

type Expression = {
  readonly type: Type;
  readonly index: number;
  readonly evaluate: (properties: Properties) => Value;
};

type Operators = Readonly<Record<string, Operator>>;

const NESTING_MAX = 64;

const less = ordering((order) => order < 0);
const greater = ordering((order) => order > 0);
const atMost = ordering((order) => order <= 0);
const atLeast = ordering((order) => order >= 0);

const ORDERINGS: Operators = { '<': less, '>': greater, '<=': atMost, '>=': atLeast };

const EQUALITIES: Operators = {
  '=': equal,
  '<>': (a, b) => not(equal(a, b)),
  '!=': (a, b) => not(equal(a, b)),
};

const SUMS: Operators = {
  '+': arithmetic(
    (a, b) => a + b,
    (a, b) => a + b,
  ),
  '-': arithmetic(
    (a, b) => a - b,
    (a, b) => a - b,
  ),
};

const PRODUCTS: Operators = {
  '*': arithmetic(
    (a, b) => a * b,
    (a, b) => a * b,
  ),
  '/': arithmetic((a, b) => a / b),
  '%': arithmetic(
    (a, b) => a % b,
    (a, b) => (b === 0n ? null : a % b),
  ),
};

/** Throws INVALID_REQUEST with the position of the mistake. An unknown result does not match. */
export function compileSql(
  source: string,
  dialect: Dialect = 'filter',
): (properties: Properties) => boolean {
  const { evaluate } = new Parser(tokenize(source, dialect), dialect).parse();
  return (properties) => toBoolean(evaluate(properties)) === true;
}

class Parser {
  readonly #tokens: readonly Token[];
  readonly #dialect: Dialect;
  #position = 0;
  #depth = 0;

  constructor(tokens: readonly Token[], dialect: Dialect) {
    this.#tokens = tokens;
    this.#dialect = dialect;
  }

  get #next(): Token {
    return this.#tokens[this.#position] as Token;
  }

  parse(): Expression {
    const expression = this.#condition();
    if (this.#next.kind !== 'end') this.#fail('an operator or the end');
    return requireType(expression, 'condition');
  }

  #condition(): Expression {
    const conjunction = () => this.#chain('condition', { AND: and }, () => this.#negation());
    return this.#chain('condition', { OR: or }, conjunction);
  }

  #negation(): Expression {
    if (!this.#accept('NOT')) return this.#predicate();
    return negated(this.#nested(() => requireType(this.#negation(), 'condition')));
  }

  #predicate(): Expression {
    const left = this.#sum();
    const order = this.#acceptOperator(ORDERINGS);
    const compare = order ?? this.#acceptOperator(EQUALITIES);
    if (compare !== undefined) {
      const right = order === undefined ? this.#comparableWith(left) : this.#orderedWith(left);
      return predicate(left, (value, properties) => compare(value, right.evaluate(properties)));
    }
    const isNullTest = this.#accept('IS');
    const isNegated = this.#accept('NOT');
    let test: Expression;
    if (isNullTest) {
      this.#expect('NULL');
      test = predicate(left, (value) => value === null);
    } else if (this.#accept('BETWEEN')) return this.#between(left, isNegated);
    else if (this.#accept('IN')) test = this.#in(left);
    else if (this.#accept('LIKE')) test = this.#like(left);
    else return isNegated ? this.#fail('BETWEEN, IN or LIKE') : left;
    return isNegated ? negated(test) : test;
  }

  #between(left: Expression, isNegated: boolean): Expression {
    const low = this.#orderedWith(left);
    this.#expect('AND');
    const high = this.#orderedWith(left);
    return predicate(left, (value, properties) => {
      const [min, max] = [low.evaluate(properties), high.evaluate(properties)];
      if (isNegated) return or(less(value, min), greater(value, max));
      return and(atLeast(value, min), atMost(value, max));
    });
  }

  #in(left: Expression): Expression {
    this.#expect('(');
    const items = [this.#comparableWith(left)];
    while (this.#accept(',')) items.push(this.#comparableWith(left));
    this.#expect(')');
    return predicate(left, (value, properties) =>
      items.map((item) => equal(value, item.evaluate(properties))).reduce(or),
    );
  }

  #like(left: Expression): Expression {
    requireType(left, 'string');
    const pattern = this.#string();
    const escapeToken = this.#accept('ESCAPE') ? this.#string() : null;
    if (escapeToken !== null && [...escapeToken.text].length !== 1) {
      throw filterError(escapeToken.index, 'ESCAPE takes one character');
    }
    const matches = compileLike(pattern.text, escapeToken?.text ?? null);
    if (matches === null) throw filterError(pattern.index, 'the pattern ends in an escape');
    return predicate(left, (value) => {
      const text = textOf(value);
      return value === null ? null : text !== null && matches(text);
    });
  }

  /** JMS orders only numbers. */
  #orderedWith(left: Expression): Expression {
    const right = this.#comparableWith(left);
    if (this.#dialect === 'jms') for (const side of [left, right]) requireType(side, 'number');
    return right;
  }

  #comparableWith(left: Expression): Expression {
    const right = this.#sum();
    if (left.type === 'number' && right.type === 'string') {
      const advice = 'put a name that contains "-" in double quotes';
      throw filterError(left.index, `a number is compared with a string; ${advice}`);
    }
    return left.type === 'any' ? right : requireType(right, left.type);
  }

  #sum(): Expression {
    const product = () => this.#chain('number', PRODUCTS, () => this.#operand());
    return this.#chain('number', SUMS, product);
  }

  #operand(): Expression {
    const token = this.#next;
    const { kind, text, index } = token;
    const isJms = this.#dialect === 'jms';
    const constant = (type: Type, value: Value) => ({ type, index, evaluate: () => value });
    const sign = this.#acceptOperator(SUMS);
    if (sign !== undefined) {
      const { evaluate } = this.#nested(() => requireType(this.#operand(), 'number'));
      return { type: 'number', index, evaluate: (properties) => sign(0, evaluate(properties)) };
    }
    if (this.#accept('(')) {
      const inner = this.#nested(() => this.#condition());
      this.#expect(')');
      return inner;
    }
    if (this.#accept('TRUE')) return constant('condition', true);
    if (this.#accept('FALSE')) return constant('condition', false);
    if (!isJms && this.#accept('NULL')) return constant('any', null);
    if (kind === 'symbol' || kind === 'end') this.#fail('a name or a value');
    this.#position += 1;
    if (kind === 'name') return { type: 'any', index, evaluate: (properties) => properties(text) };
    if (kind === 'number') return constant(kind, numberOf(token, this.#dialect));
    return constant(kind, isJms ? { text } : text);
  }

  /** Evaluates in a loop, so that a long chain does not deepen the stack. */
  #chain(type: Type, operators: Operators, operand: () => Expression): Expression {
    const first = operand();
    const rest: [Operator, Expression][] = [];
    for (;;) {
      const operator = this.#acceptOperator(operators);
      if (operator === undefined) break;
      requireType(first, type);
      rest.push([operator, requireType(operand(), type)]);
    }
    if (rest.length === 0) return first;
    const evaluate = (properties: Properties): Value => {
      let value = first.evaluate(properties);
      for (const [operator, next] of rest) value = operator(value, next.evaluate(properties));
      return value;
    };
    return { type, index: first.index, evaluate };
  }

  #nested(parse: () => Expression): Expression {
    this.#depth += 1;
    if (this.#depth > NESTING_MAX) {
      throw filterError(this.#next.index, `more than ${NESTING_MAX} levels of nesting`);
    }
    const expression = parse();
    this.#depth -= 1;
    return expression;
  }

  #string(): Token {
    const token = this.#next;
    if (token.kind !== 'string') this.#fail('a string in single quotes');
    this.#position += 1;
    return token;
  }

  #acceptOperator(operators: Operators): Operator | undefined {
    const { text } = this.#next;
    return Object.hasOwn(operators, text) && this.#accept(text) ? operators[text] : undefined;
  }

  #accept(symbol: string): boolean {
    const isNext = this.#next.kind === 'symbol' && this.#next.text === symbol;
    if (isNext) this.#position += 1;
    return isNext;
  }

  #expect(symbol: string): void {
    if (!this.#accept(symbol)) this.#fail(symbol);
  }

  #fail(expected: string): never {
    const { kind, text, index } = this.#next;
    const found = kind === 'end' ? 'the end' : JSON.stringify(text.slice(0, 40));
    throw filterError(index, `expected ${expected}, found ${found}`);
  }
}

function requireType(expression: Expression, type: Type): Expression {
  if (expression.type === type || expression.type === 'any') return expression;
  throw filterError(expression.index, `expected a ${type}, found a ${expression.type}`);
}

function predicate(
  { index, evaluate }: Expression,
  test: (value: Value, properties: Properties) => Value,
): Expression {
  return {
    type: 'condition',
    index,
    evaluate: (properties) => test(evaluate(properties), properties),
  };
}

function negated(expression: Expression): Expression {
  return predicate(expression, not);
}
