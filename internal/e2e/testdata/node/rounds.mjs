// The loop that the Redis applications share. TestProgramRedisApplications reads its output.
import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';

/** The URL of each member. */
export const urls = process.argv.slice(2).map(address => `redis://${address}`);

/**
 * Runs rounds at all members until SIGTERM, then verifies the ledger at each member, and exits. An error fails a round,
 * whose writes then have an unknown outcome. A failed assertion ends the program.
 * @param {(member: number, n: number) => Promise<void>} round n is unique
 * @param {(member: number) => Promise<number>} verify returns the size of the ledger
 */
export async function drive(round, verify) {
	let running = true;
	let next = 0;
	process.on('SIGTERM', () => { running = false; });
	await Promise.all(urls.map(async (_, member) => {
		while (running) {
			try {
				await round(member, next++);
				console.log(`ok ${member}`);
			} catch (err) {
				if (err instanceof assert.AssertionError) throw err;
				console.log(`${err}\nfailed ${member}`);
			}
			await sleep(100);
		}
	}));
	const sizes = await Promise.all(urls.map((_, member) => verify(member)));
	console.log(`verified ${sizes[0]} acknowledged rounds`);
	process.exit(0);
}

/**
 * Waits until a key with a short TTL has expired.
 * @param {{exists(key: string): Promise<number | string>}} client
 * @param {string} key
 */
export async function expires(client, key) {
	for (const limit = Date.now() + 30_000; await client.exists(key); await sleep(50)) {
		assert.ok(Date.now() < limit, `${key} does not expire`);
	}
}

/**
 * Checks the entries of a ledger, several at a time.
 * @template T
 * @param {T[]} ledger
 * @param {(entry: T) => Promise<void>} check
 */
export async function inBatches(ledger, check) {
	const size = 32;
	for (let i = 0; i < ledger.length; i += size) await Promise.all(ledger.slice(i, i + size).map(check));
}
