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
 * @property {Node} [key]
 * @property {unknown} [value]
 * @property {Node | null} [param]
 * @property {Node[]} [params]
 * @property {Node[]} [arguments]
 * @property {Node[]} [properties]
 * @property {Node} [expression]
 * @property {Node | null} [typeAnnotation]
 * @property {Node} [typeName]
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
    'require-cause': { create: requireCauses },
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

/** @param {Context} context */
function requireCauses(context) {
  return {
    /** @param {Node} node */
    'NewExpression, CallExpression'(node) {
      const caught = createsError(node) ? findCaughtError(node) : undefined;
      if (caught === undefined || passesCause(node, caught)) return;
      context.report({ node, message: 'Keep the caught error as the `cause` of this error.' });
    },
  };
}

/**
 * Returns whether a call constructs an error, or its result is thrown or rejects a promise.
 * @param {Node} call
 */
function createsError(call) {
  if (call.type === 'NewExpression' && getCalleeName(call).endsWith('Error')) return true;
  // This only adds properties to its first argument, which is checked separately.
  if (getCalleeName(call) === 'assign') return false;
  return isThrown(call);
}

/**
 * Returns whether a node's value is thrown, or rejects a promise.
 * @param {Node} node
 * @returns {boolean}
 */
function isThrown(node) {
  const { parent } = node;
  if (parent.type === 'ThrowStatement' || getCalleeName(parent) === 'reject') return true;
  const isChoice = parent.type === 'ConditionalExpression' || parent.type === 'LogicalExpression';
  return isChoice && parent.test !== node && isThrown(parent);
}

/**
 * Returns the name of the error that the nearest enclosing handler receives, or an empty string if
 * the handler does not name it. A function with an error among its parameters counts as a handler.
 *
 * @param {Node} node
 * @returns {string | undefined} Undefined outside of any handler.
 */
function findCaughtError({ parent }) {
  if (!parent) return undefined;
  if (parent.type === 'CatchClause') return parent.param?.name ?? '';
  if (parent.params && isErrorCallback(parent)) return parent.params[0]?.name ?? '';
  const parameter = parent.params?.find(isErrorParameter);
  return parameter ? (parameter.name ?? '') : findCaughtError(parent);
}

/**
 * Returns whether a function handles a promise's rejection or an `error` event.
 * @param {Node} callback
 */
function isErrorCallback(callback) {
  const method = getCalleeName(callback.parent);
  const [first, second] = callback.parent.arguments ?? [];
  if (method === 'catch') return first === callback;
  return second === callback && (method === 'then' || first?.value === 'error');
}

/** @param {Node} parameter */
function isErrorParameter({ name = '', typeAnnotation }) {
  const typeName = typeAnnotation?.typeAnnotation?.typeName?.name ?? '';
  return /^(?:error|cause)$/.test(name) || typeName.endsWith('Error');
}

/**
 * Returns whether a call passes the caught error as `{ cause }`. A factory function may also take
 * it as a plain argument, because the rule checks that function too.
 *
 * @param {Node} call
 * @param {string} caught
 */
function passesCause({ type, arguments: args = [] }, caught) {
  const causes = args
    .flatMap(({ properties = [] }) => properties)
    .filter(({ key }) => key?.name === 'cause')
    .map(({ value }) => /** @type {Node} */ (value));
  const candidates = type === 'CallExpression' ? [...causes, ...args] : causes;
  return candidates.some((each) => (each.expression ?? each).name === caught);
}

/** @param {Node} call */
function getCalleeName({ callee }) {
  return callee?.property?.name ?? callee?.name ?? '';
}
