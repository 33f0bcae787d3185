package redis

import "althing/protocol/dynamo"

// elementChanges returns the same change for each element.
func elementChanges(do dynamo.Action, elements [][]byte) []dynamo.Change {
	all := make([]dynamo.Change, len(elements))
	for i, x := range elements {
		all[i] = dynamo.Change{Do: do, Value: x}
	}
	return all
}

func sadd(r *request) {
	r.do(writing(r.args[1], elementChanges(dynamo.Add, r.args[2:])...), r.replyChanged)
}

func srem(r *request) {
	r.do(removing(r.args[1], elementChanges(dynamo.Remove, r.args[2:])...), r.replyChanged)
}

func smembers(r *request) {
	r.read("set", everything, func(e *entry) {
		r.set(len(e.elements))
		for _, x := range e.elements {
			r.bulk(x)
		}
	})
}

func sismember(r *request) {
	r.read("set", only(r.args[2]), func(e *entry) { r.flag(e.has(r.args[2])) })
}

func smismember(r *request) {
	r.read("set", only(r.args[2:]...), func(e *entry) {
		r.array(len(r.args) - 2)
		for _, x := range r.args[2:] {
			r.flag(e.has(x))
		}
	})
}

func scard(r *request) {
	r.read("set", everything, func(e *entry) { r.number(int64(len(e.elements))) })
}
