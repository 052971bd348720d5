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
import type { WorkBudget } from '../../base/work-budget.js';
import { CompileCache } from './compile-cache.js';
import { Evaluation, type Program, type Properties, type Verdict } from './evaluation.js';
import { compileLike } from './like.js';
import { type Dialect, filterError, numberOf, type Token, tokenize } from './sql-tokens.js';
import {
  and,
  arithmetic,
  equal,
  not,
  type Operator,
  or,
  ordering,
  textOf,
  type Value,
} from './sql-values.js';

export type Condition = (properties: Properties, budget: WorkBudget) => Verdict;

/** A property's type is known only when a message is tested. */
type Type = 'condition' | 'number' | 'string' | 'any';

type Expression = {
  readonly type: Type;
  readonly index: number;
  readonly evaluate: (evaluation: Evaluation) => Value;
};

type Operators = Readonly<Record<string, Operator>>;

const NESTING_MAX = 64;
/** A program is far larger than its text, so longer ones are kept only in a bounded cache. */
const KEPT_LENGTH_MAX = 1_024;
const COMPILE_STEPS_PER_CHARACTER = 64;

const longPrograms = new CompileCache<Program>();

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
export function compileSql(text: string, dialect: Dialect = 'filter'): Condition {
  const source = `${dialect} ${text}`;
  if (text.length <= KEPT_LENGTH_MAX) {
    const program = compile(source, text, dialect);
    return (properties, budget) => new Evaluation(program, properties).decide(budget);
  }
  longPrograms.get(source, () => compile(source, text, dialect));
  return (properties, budget) => {
    const program = longPrograms.get(source, () => {
      budget.left -= text.length * COMPILE_STEPS_PER_CHARACTER;
      return compile(source, text, dialect);
    });
    return new Evaluation(program, properties).decide(budget);
  };
}

function compile(source: string, text: string, dialect: Dialect): Program {
  const { names, evaluate } = new Parser(tokenize(text, dialect), dialect).parse();
  return { source, names, evaluate };
}

class Parser {
  readonly #tokens: readonly Token[];
  readonly #dialect: Dialect;
  readonly #slots = new Map<string, number>();
  #position = 0;
  #depth = 0;

  constructor(tokens: readonly Token[], dialect: Dialect) {
    this.#tokens = tokens;
    this.#dialect = dialect;
  }

  get #next(): Token {
    return this.#tokens[this.#position] as Token;
  }

  parse(): Omit<Program, 'source'> {
    const expression = this.#condition();
    if (this.#next.kind !== 'end') this.#fail('an operator or the end');
    const { evaluate } = requireType(expression, 'condition');
    return { names: [...this.#slots.keys()], evaluate };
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
      return predicate(left, (value, evaluation) =>
        evaluation.compare(compare, value, right.evaluate(evaluation)),
      );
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
    return predicate(left, (value, evaluation) => {
      const [min, max] = [low.evaluate(evaluation), high.evaluate(evaluation)];
      const lower = evaluation.compare(isNegated ? less : atLeast, value, min);
      const upper = evaluation.compare(isNegated ? greater : atMost, value, max);
      return isNegated ? or(lower, upper) : and(lower, upper);
    });
  }

  #in(left: Expression): Expression {
    this.#expect('(');
    const items = [this.#comparableWith(left)];
    while (this.#accept(',')) items.push(this.#comparableWith(left));
    this.#expect(')');
    return predicate(left, (value, evaluation) =>
      items.map((item) => evaluation.compare(equal, value, item.evaluate(evaluation))).reduce(or),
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
    return predicate(left, (value, evaluation) => {
      const text = textOf(value);
      return value === null ? null : text !== null && evaluation.like(matches, text);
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
      return { type: 'number', index, evaluate: (evaluation) => sign(0, evaluate(evaluation)) };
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
    if (kind === 'name') {
      const slot = this.#slots.get(text) ?? this.#slots.size;
      this.#slots.set(text, slot);
      return { type: 'any', index, evaluate: (evaluation) => evaluation.property(slot) };
    }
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
    const evaluate = (evaluation: Evaluation): Value => {
      let value = first.evaluate(evaluation);
      for (const [operator, next] of rest) value = operator(value, next.evaluate(evaluation));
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
  test: (value: Value, evaluation: Evaluation) => Value,
): Expression {
  return {
    type: 'condition',
    index,
    evaluate: (evaluation) => test(evaluate(evaluation), evaluation),
  };
}

function negated(expression: Expression): Expression {
  return predicate(expression, not);
}
