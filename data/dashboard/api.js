// Talks to "faering dashboard": signs in, and runs commands there.

const TOKEN = 'token';

/**
 * @param {string} route
 * @param {string} body
 * @param {AbortSignal} [signal]
 */
async function post(route, body, signal) {
  const headers = {Authorization: `Bearer ${sessionStorage.getItem(TOKEN)}`};
  const answer = await fetch(`api/${route}`, {method: 'POST', headers, body, signal, credentials: 'omit'});
  if (answer.status === 401 && route !== 'login') sessionStorage.removeItem(TOKEN);
  if (!answer.ok) throw new Error(await answer.text());
  return answer;
}

/**
 * fetch() throws a TypeError for every failure of the connection.
 * @param {unknown} error
 */
export function explain(error) {
  return error instanceof Error && !(error instanceof TypeError) ? error.message : '"faering dashboard" has ended, or cannot be reached';
}

export function isSignedIn() {
  return sessionStorage.getItem(TOKEN) !== null;
}

/** Exchanges the link's code for the token, and takes the code out of the address bar. */
export async function signIn() {
  const code = /^#code=(.*)/.exec(location.hash)?.[1];
  if (code === undefined) return;
  history.replaceState(null, '', '#/');
  sessionStorage.setItem(TOKEN, await (await post('login', code)).text());
}

/** @returns {Promise<About>} */
export async function readAbout() {
  return (await post('about', '')).json();
}

/**
 * Runs a command to its end, and never throws. The code is null if the connection broke first.
 * @param {{command: string, arguments: string[], plan?: boolean}} request
 * @param {(line: string, isError: boolean) => void} onLine
 * @param {AbortSignal} [signal]
 * @returns {Promise<{code: ?number, shown: string}>}
 */
export async function run(request, onLine, signal) {
  /** @type {{code: ?number, shown: string}} */
  const result = {code: null, shown: ''};
  try {
    const body = /** @type {ReadableStream} */ ((await post('run', JSON.stringify(request), signal)).body);
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      const lines = piece.value.split('\n');
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? '';
      for (const line of lines) {
        if (line[0] === '$') result.shown = line.slice(1);
        else if (line[0] === '?') result.code = Number(line.slice(1));
        else onLine(line.slice(1), line[0] === '2');
      }
    }
  } catch (error) {
    if (!signal?.aborted) onLine(explain(error), true);
  }
  return result;
}

/**
 * Gives undefined for text that is cut off, or that a login script has printed.
 * @param {string} text
 * @returns {any}
 */
export function parse(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
