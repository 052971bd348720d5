/** Finds the names and prefixes that a permission's regular expression certainly matches. Pure. */

const BRANCHES_MAX = 256;
/** Without these, every parenthesis and bar is structure, and no group repeats. */
const COMPLEX = /[[{]|\\[^.\-_:/]|\(\?|[()|][*+?]/;
const INNERMOST_GROUP = /^(.*)\(([^()]*)\)(.*)$/s;
const BRANCH = /^(\^?)((?:\\.|[^\\^$*+?()])*?)((?<!\\)\.\*)?(\$?)$/;

export type Branch = { readonly text: string; readonly isPrefix: boolean };

/** `isExact`: the pattern matches nothing else. */
export function branchesOf(pattern: string): { branches: Branch[]; isExact: boolean } {
  const plain = pattern.replaceAll('(?:', '(').replace(/^\^?\.\+\$?$/, '.*');
  const alternatives = COMPLEX.test(plain) ? null : expand(`(${plain})`);
  let isExact = alternatives !== null;
  const branches = (alternatives ?? []).flatMap((alternative) => {
    const [, start, literal, tail, end] = BRANCH.exec(alternative) ?? [];
    if (literal === undefined) {
      isExact = false;
      return [];
    }
    const isPrefix = tail !== undefined || end === '';
    const isEverything = isPrefix && literal === '';
    // An unescaped dot is taken for a dot, which is narrower.
    isExact &&= isEverything || (start === '^' && !/(?<!\\)\./.test(literal));
    return isPrefix || literal !== '' ? { text: literal.replaceAll('\\', ''), isPrefix } : [];
  });
  return { branches, isExact };
}

/** Multiplies out the groups. Null if that gives too many alternatives. */
function expand(pattern: string): string[] | null {
  let texts = [pattern];
  while (texts.some((text) => INNERMOST_GROUP.test(text))) {
    const expanded = texts.flatMap((text) => {
      const [, before, choices, after] = INNERMOST_GROUP.exec(text) ?? [];
      return choices?.split('|').map((choice) => before + choice + after) ?? text;
    });
    texts = [...new Set(expanded)];
    if (texts.length > BRANCHES_MAX) return null;
  }
  return texts;
}
