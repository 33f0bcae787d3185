// A web application with express-session and connect-redis, with one instance for each member.
import assert from 'node:assert';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import { createClient } from 'redis';
import { drive, expires, inBatches, urls } from './rounds.mjs';

const hour = 3_600_000;

/** @param {express.Request} req */
const sessionOf = req => /** @type {session.Session & {user?: string}} */ (req.session);

/**
 * Starts an instance of the application.
 * @param {string} url of a member
 */
async function serve(url) {
	const client = createClient({ url });
	await client.on('error', () => {}).connect(); // It reconnects by itself.
	const app = express().set('env', 'test');
	app.use(session({ store: new RedisStore({ client }), secret: 'test', resave: false, saveUninitialized: false,
		rolling: true }));
	app.get('/login/:user/:maxAge', (req, res, next) => {
		sessionOf(req).user = req.params.user;
		req.session.cookie.maxAge = Number(req.params.maxAge);
		req.session.save(err => err ? next(err) : res.send(req.sessionID));
	});
	app.get('/user', (req, res) => { res.send(sessionOf(req).user ?? 'nobody'); });
	app.get('/logout', (req, res, next) => { req.session.destroy(err => err ? next(err) : res.end()); });
	const server = app.listen(0, '127.0.0.1');
	await once(server, 'listening');
	return { client, port: /** @type {import('node:net').AddressInfo} */ (server.address()).port };
}

const instances = await Promise.all(urls.map(serve));

/**
 * Requests a page, as a browser does.
 * @param {number} member
 * @param {string} path
 */
async function browse(member, path, cookie = '') {
	const response = await fetch(`http://127.0.0.1:${instances[member].port}${path}`, { headers: { cookie } });
	const text = await response.text();
	if (!response.ok) throw new Error(`${path}: ${response.status}`);
	return { text, cookie: response.headers.get('set-cookie')?.split(';')[0] ?? '' };
}

/** @type {{user: string, cookie: string, key: string, state: 'active' | 'expiring' | 'ended', deadline?: number}[]} */
const ledger = [];

await drive(async (member, n) => {
	const { client } = instances[member];
	const user = `user${n}`;
	const brief = n % 5 === 0;
	const { text: id, cookie } = await browse(member, `/login/${user}/${brief ? 1000 : hour}`);
	const entry = { user, cookie, key: `sess:${id}` };
	if (brief) {
		ledger.push({ ...entry, state: 'expiring' });
		return;
	}
	const first = await client.pExpireTime(entry.key);
	assert.ok(first > 0, `the session of ${user} has the deadline ${first}`);
	await sleep(2); // Deadlines count milliseconds.
	assert.strictEqual((await browse(member, '/user', cookie)).text, user);
	// express-session has sent its response by the time that a touch fails.
	const deadline = await client.pExpireTime(entry.key);
	if (deadline <= first) throw new Error('the visit did not extend the session');
	if (n % 5 === 1) await browse(member, '/logout', cookie);
	ledger.push({ ...entry, state: n % 5 === 1 ? 'ended' : 'active', deadline });
}, async member => {
	const { client } = instances[member];
	await inBatches(ledger, async ({ user, cookie, key, state, deadline }) => {
		if (state === 'expiring') await expires(client, key);
		if (state === 'active') assert.ok(await client.pExpireTime(key) >= Number(deadline), `${user} has lost a touch`);
		assert.strictEqual((await browse(member, '/user', cookie)).text, state === 'active' ? user : 'nobody');
	});
	return ledger.length;
});
