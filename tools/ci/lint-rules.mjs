/** An oxlint plugin with the rules of plain code that oxlint lacks. It uses ESLint's rule API. */

/**
 * The parts of ESTree and of the rule API that these rules read.
 *
 * @typedef {object} Node
 * @property {string} type
 * @property {Node} parent
 * @property {string} [name]
 * @property {Node} [property]
 * @property {Node} [callee]
 * @property {Node} [test]
 *
 * @typedef {{ init?: boolean, isWrite(): boolean, from: Scope }} Reference
 * @typedef {{ name: string, scope: Scope, references: Reference[] }} Variable
 * @typedef {{ block: Node, variableScope: Scope, variables: Variable[] }} Scope
 *
 * @typedef {object} Context
 * @property {{ scopeManager: { scopes: Scope[] } }} sourceCode
 * @property {(problem: { node: Node, message: string }) => void} report
 */

export default {
  meta: { name: 'dsh' },
  rules: {
    'no-nested-assignment': { create: forbidNestedAssignments },
    'no-effect-in-condition': { create: forbidEffectsInConditions },
    'max-shared-variables': { create: limitSharedVariables },
  },
};

/** @param {Context} context */
function forbidNestedAssignments(context) {
  return {
    /** @param {Node} node */
    'AssignmentExpression, UpdateExpression'(node) {
      const { type, test } = node.parent;
      if (type === 'ExpressionStatement' || (type === 'ForStatement' && test !== node)) return;
      context.report({ node, message: 'Make this assignment a statement of its own.' });
    },
  };
}

/** The methods that change a standard collection, stream or process. */
const MUTATING_METHOD =
  /^(?:add|delete|destroy|emit|end|kill|pop|push|set|shift|splice|unshift|write)$/;

/** @param {Context} context */
function forbidEffectsInConditions(context) {
  return {
    /** @param {Node} node */
    CallExpression(node) {
      const method = node.callee?.property?.name ?? '';
      if (!MUTATING_METHOD.test(method) || !isInCondition(node)) return;
      context.report({ node, message: `Call ${method}() in a statement of its own.` });
    },
  };
}

/**
 * Returns whether a node is part of a test, or of an operand of `&&`, `||` or `??`.
 * @param {Node} node
 * @returns {boolean}
 */
function isInCondition(node) {
  const { parent } = node;
  if (parent.test === node || parent.type === 'LogicalExpression') return true;
  const isSubexpression = parent.type.endsWith('Expression') && !parent.type.includes('Function');
  return isSubexpression && isInCondition(parent);
}

const SHARED_VARIABLES_MAX = 3;

/** @param {Context} context */
function limitSharedVariables(context) {
  return {
    Program() {
      for (const { block, variables } of context.sourceCode.scopeManager.scopes) {
        const names = variables.filter(isSharedAndReassigned).map(({ name }) => name);
        if (names.length <= SHARED_VARIABLES_MAX) continue;
        context.report({
          node: block,
          message: `Closures share ${names.join(', ')}. Split this by responsibility, or use a class.`,
        });
      }
    },
  };
}

/** @param {Variable} variable */
function isSharedAndReassigned({ scope, references }) {
  return (
    references.some((each) => each.isWrite() && !each.init) &&
    references.some((each) => each.from.variableScope !== scope.variableScope)
  );
}
