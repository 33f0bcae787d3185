// What programs do with the package etcd3. node client.js ENDPOINT...
const assert = require('node:assert');
const { once } = require('node:events');
const { Etcd3, EtcdLockFailedError, EtcdPermissionDeniedError, Range } = require('etcd3');

async function main(hosts) {
	const client = new Etcd3({ hosts });

	await client.put('fruit/pear').value('green');
	await client.put('fruit/apple').value('red');
	assert.strictEqual(await client.get('fruit/pear').string(), 'green');
	assert.strictEqual(await client.get('fruit/plum').string(), null);
	assert.deepStrictEqual(await client.getAll().prefix('fruit/').sort('Key', 'Descend').strings(),
		{ 'fruit/pear': 'green', 'fruit/apple': 'red' });
	assert.strictEqual(await client.getAll().prefix('fruit/').count(), 2);

	const watcher = await client.watch().prefix('fruit/').create();
	const change = once(watcher, 'put');
	await client.put('fruit/plum').value('blue');
	assert.strictEqual((await change)[0].value.toString(), 'blue');
	const removal = once(watcher, 'delete');
	assert.strictEqual((await client.delete().key('fruit/plum')).deleted, '1');
	assert.strictEqual((await removal)[0].key.toString(), 'fruit/plum');
	await watcher.cancel();

	const { succeeded } = await client.if('fruit/pear', 'Value', '==', 'green')
		.then(client.put('fruit/pear').value('yellow')).else(client.get('fruit/pear')).commit();
	assert.strictEqual(succeeded, true);
	await client.stm().transact(async tx => {
		await tx.put('fruit/pear').value(await tx.get('fruit/pear').string() + ' and red');
	});
	assert.strictEqual(await client.get('fruit/pear').string(), 'yellow and red');

	const lease = client.lease(600);
	await lease.put('host').value('up');
	await lease.keepaliveOnce();
	await lease.revoke();
	assert.strictEqual(await client.get('host').string(), null);

	const lock = client.lock('door').ttl(600);
	await lock.acquire();
	await assert.rejects(client.lock('door').ttl(600).acquire(), EtcdLockFailedError);
	await lock.release();

	const campaign = client.election('mayor', 600).campaign('ann');
	await campaign.wait();
	assert.strictEqual(await client.election('mayor', 600).leader(), 'ann');
	await campaign.resign();

	// With users, the client signs in by itself.
	const root = client.user('root');
	await root.create('secret');
	await root.addRole('root');
	const gardener = client.role('gardener');
	await gardener.create();
	await gardener.grant({ permission: 'Readwrite', range: Range.prefix('fruit/') });
	const ann = client.user('ann');
	await ann.create('pear');
	await ann.addRole('gardener');
	await client.auth.authEnable();
	client.close();
	const signedIn = new Etcd3({ hosts, auth: { username: 'ann', password: 'pear' } });
	assert.strictEqual(await signedIn.get('fruit/apple').string(), 'red');
	await assert.rejects(signedIn.get('door').string(), EtcdPermissionDeniedError);
	signedIn.close();
}

// The program has to end itself. If the answer to a keep-alive comes after the lease was revoked, etcd3 starts a timer for the
// lease's whole TTL (lib/lease.js, keepalive), and node would wait for that.
main(process.argv.slice(2)).then(() => process.exit(0), err => {
	console.error(err);
	process.exit(1);
});
