// A cache with keyv and @keyv/redis, with one instance for each member.
import assert from 'node:assert';
import KeyvRedis from '@keyv/redis';
import Keyv from 'keyv';
import { createClient } from 'redis';
import { drive, expires, inBatches, urls } from './rounds.mjs';

const hour = 3_600_000;

const caches = urls.map(url => {
	const store = new KeyvRedis(url, { throwOnErrors: true });
	return new Keyv({ store, namespace: 'cache', useKeyPrefix: false, throwOnErrors: true }).on('error', () => {});
});

/** @type {{key: string, state: 'cached' | 'expiring' | 'deleted'}[]} */
const ledger = [];

await drive(async (member, n) => {
	const cache = caches[member];
	const key = `page${n}`;
	if (n % 5 === 0) { // This is a transaction with two keys.
		const keys = [`${key}a`, `${key}b`];
		const stored = await cache.setMany(keys.map(key => ({ key, value: { key }, ttl: hour })));
		if (stored?.includes(false)) throw new Error('setMany failed');
		for (const key of keys) ledger.push({ key, state: 'cached' });
		return;
	}
	if (!await cache.set(key, { key }, n % 5 === 1 ? 500 : hour)) throw new Error('set failed');
	if (n % 5 === 2 && !await cache.delete(key)) throw new Error('delete failed');
	ledger.push({ key, state: n % 5 === 1 ? 'expiring' : n % 5 === 2 ? 'deleted' : 'cached' });
}, async member => {
	// keyv also hides expired values by itself, so the TTLs are checked at the server.
	const client = await createClient({ url: urls[member] }).connect();
	await inBatches(ledger, async ({ key, state }) => {
		if (state === 'expiring') await expires(client, `cache::${key}`);
		const ttl = await client.pTTL(`cache::${key}`);
		assert.ok(state === 'cached' ? ttl > 0 && ttl <= hour : ttl === -2, `${key} is ${state}, with the TTL ${ttl}`);
		assert.deepStrictEqual(await caches[member].get(key), state === 'cached' ? { key } : undefined);
	});
	return ledger.length;
});
