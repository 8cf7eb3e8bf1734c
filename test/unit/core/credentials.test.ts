/** Tests which variables an untrusted host gets. All secrets here are made up. */
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  createCredentialFilter,
  listWithheld,
  listStoredCredentials,
} from '../../../src/core/credentials.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';

const publicNames = readFileSync(`${projectDirectory}/test/fixtures/secret-variables.txt`, 'utf8')
  .split('\n')
  .filter((line) => /^\w/.test(line));
const letters = (count: number): string => 'abcdefghij'.repeat(9).slice(0, count);

test('of a public list of names, only those of identifiers and settings pass', () => {
  const withheld = listWithheld(publicNames.map((name) => `${name}=plain`));
  expect(publicNames.filter((name) => !withheld.includes(name))).toEqual([
    'AZURE_CLIENT_ID',
    'AZURE_USERNAME',
    'MSI_ENDPOINT',
    'FACEBOOK_APP_ID',
    'CI_DEPLOY_USER',
    'GITLAB_USER_LOGIN',
    'STRIPE_DEVICE_NAME',
    'TRAVIS_SUDO',
    'TRAVIS_OS_NAME',
    'TRAVIS_SECURE_ENV_VARS',
  ]);
});

test.each([
  'PGPASSWORD=plain',
  'MYSQL_PWD=plain',
  'SSHPASS=plain',
  'DBPASS=plain',
  'ARGS=--password plain',
  'CURL_OPTS=-u ann:plain',
  'GIT_CONFIG_VALUE_0=Authorization: token plain',
  'REDISCLI_AUTH=plain',
  'npm_config__authToken=plain',
  'WANDB_API_KEY=0123456789012345678901234567890123456789',
  'AWS_SECRET_ACCESS_KEY=/starts/with/a/slash',
  'PASSWORD=1234567890123',
  'DSH_HIDDEN_NODE_OPTIONS=--token=abcdef',
  'DATABASE_URL=postgres://ann:p@ss@db/main',
  'CACHE=redis://:plain@cache',
  'https_proxy=ann:plain@proxy:3128',
  `REMOTE=https://${letters(20)}@example.org/r.git`,
  'DATA=https://example.org/blob?sv=1&sig=abcdef',
  'DB=Server=db;Uid=ann;Pwd=plain;',
  'HEADERS=Authorization: Bearer abcdefghijklmnop',
  'CONFIG={"api_key": "abcdef"}',
  'MAKEFLAGS= -j -- HF_TOKEN=abcdef',
  'A=-----BEGIN OPENSSH PRIVATE KEY-----\nabc',
  `A=ghp_${letters(36)}`,
  `A=hf_${letters(34)}`,
  `A=sk-proj-${letters(40)}`,
  `A=AKIA${letters(16).toUpperCase()}`,
  'BW_SESSION=q7Rz/Xk2Lp9VbT4mNw8YcD3hJf6GsA1e+Uo==',
])('withholds %j', (entry) => {
  expect(createCredentialFilter([])(entry)).toBeUndefined();
});

test.each([
  'LR=0.1',
  'MAX_TOKENS=512',
  'TOKEN_BUDGET=1e9',
  'MAX_NEW_TOKENS=4k',
  'USE_AUTH=true',
  'HF_TOKEN=',
  'TOKENIZER=gpt2',
  'TOKENIZERS_PARALLELISM=false',
  'HF_TOKEN_PATH=/run/token',
  'PWD=/home/ann',
  'OLDPWD=/tmp/tmp.q7RzXk2Lp9VbT4mNw8YcD3hJ',
  'PATH=/nix/store/q7RzXk2Lp9VbT4mNw8YcD3hJ/bin:/usr/bin',
  'SSH_AUTH_SOCK=/tmp/ssh-q7RzXk2Lp9Vb/agent.1',
  'GIT_AUTHOR_NAME=Ann',
  'GIT_ASKPASS=ask',
  'DOCKER_OPTS=-u 1000:1000',
  'COMMIT=64a3feec0b923713db6ce8100123456789abcdef',
  'MODEL=meta-llama/Llama-3.1-8B-Instruct',
  'RUN=ResNet50LargeBatchWarmupCosine',
  'IMAGE=python:3.12@sha256:0123456789abcdef',
  'ORIGIN=ssh://git@example.org:22/r.git',
  'ORIGIN=git@example.org:ann/r.git',
  'MASTER_ADDR=http://10.0.0.1:8080/a@b',
  'LS_COLORS=rs=0:di=01;34:*.tar=01;31',
  'npm_config_user_agent=npm/11.0.0 node/v26.0.0',
])('passes %j', (entry) => {
  expect(createCredentialFilter([])(entry)).toBe(entry);
});

test('passes a short number or a boolean under any name', async () => {
  const values = fc.oneof(
    fc.integer(),
    fc.boolean(),
    fc.nat(9999).map((each) => each / 100),
  );
  await fc.assert(
    fc.property(fc.constantFrom(...publicNames), values, (name, value) => {
      expect(listWithheld([`${name}=${value}`])).toEqual([]);
    }),
  );
});

test('a withheld registry makes its tool fail, instead of using the public one', () => {
  const filter = createCredentialFilter([]);
  for (const name of [
    'PIP_INDEX_URL',
    'PIP_EXTRA_INDEX_URL',
    'UV_DEFAULT_INDEX',
    'npm_config_registry',
  ]) {
    expect(filter(`${name}=https://ann:plain@example.org`)).toBe(
      `${name}=https://withheld-by-dsh.invalid/`,
    );
  }
});

test.each([
  ['', ['A_TOKEN', 'B_KEY', 'B_TOKEN']],
  ['A_TOKEN', ['B_KEY', 'B_TOKEN']],
  ['A_TOKEN B_KEY', ['B_TOKEN']],
  ['A_TOKEN,B_KEY', ['B_TOKEN']],
  ['B_*', ['A_TOKEN']],
  ['?_TOKEN', ['B_KEY']],
  ['TOKEN ._KEY ( [', ['A_TOKEN', 'B_KEY', 'B_TOKEN']],
  ['*', []],
])('DSH_SEND_ENV=%j leaves %j withheld', (list, expected) => {
  const environment = ['B_TOKEN=x', 'A_TOKEN=x', 'B_KEY=x', `DSH_SEND_ENV=${list}`];
  expect(listWithheld(environment)).toEqual(expected);
});

test.each([
  ['export HF_TOKEN=abcd\nexport LR=0.1', ['HF_TOKEN']],
  ["WANDB_API_KEY='a-b'; export WANDB_API_KEY", ['WANDB_API_KEY']],
  ['{"env_vars":{"DB_PASSWORD":"x y","SEED":"1"}}', ['DB_PASSWORD']],
  ['[global]\nindex-url = https://ann:pw@example.com/simple\n', ['index-url']],
  ['export HF_TOKEN="$(cat ~/token)" API_KEY=$OTHER_KEY', []],
  ['# key=value\nlocal token=next', []],
  ['export SENT_TOKEN=abcd', []],
])('the credentials that %j stores are %j', (text, names) => {
  expect(listStoredCredentials(text, ['DSH_SEND_ENV=SENT_*'])).toEqual(names);
});
