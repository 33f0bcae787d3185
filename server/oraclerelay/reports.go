package oraclerelay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"althing/oracle"
	"althing/oracle/evm"
	"althing/server/ethrpc"
	"althing/server/oraclenode/client"
)

// rotationJob cannot be the job of a feed, whose name ends with its decimals.
const rotationJob = "rotation"

// Reports is the Source that compares a contract with the operators of its network.
type Reports struct {
	Node   *ethrpc.Client
	Target evm.Target
	Feeds  []string // none means all that are numbers
	// Operators returns the client for the current operators. It is called once in each step.
	Operators func(context.Context) *client.Client

	reader *client.Client
	latest map[string]feedRound // by job

	// The contract is read once for each block.
	block  ethrpc.Bytes
	epoch  uint64
	stored map[string]uint64 // rounds by job
}

type feedRound struct {
	feed  string
	round uint64
}

// Jobs implements Source.
func (s *Reports) Jobs(ctx context.Context, head ethrpc.Block) (jobs []Job, err error) {
	if !bytes.Equal(head.Hash, s.block) {
		if s.epoch, err = View(ctx, s.Node, s.Target.Address, evm.Epoch(), ethrpc.Latest, evm.DecodeUint); err != nil {
			return nil, err
		}
		s.block, s.stored = head.Hash, map[string]uint64{}
	}
	s.reader, s.latest = s.Operators(ctx), map[string]feedRound{}
	jobs = []Job{{rotationJob, s.epoch, s.reader.Config().Epoch}}
	documents, err := s.reader.Latest(ctx, s.Feeds...)
	if err != nil {
		return jobs, err
	}
	for _, feed := range slices.Sorted(maps.Keys(documents)) {
		value, ok := oracle.Number(documents[feed].Values[0].Value)
		if !ok {
			delete(documents, feed)
			continue
		}
		job := fmt.Sprintf("%s (%d decimals)", feed, value.Decimals)
		if _, ok := s.stored[job]; !ok {
			call := evm.Latest(feed, value.Decimals)
			reading, err := View(ctx, s.Node, s.Target.Address, call, ethrpc.Latest, evm.DecodeLatest)
			if err != nil {
				return nil, err
			}
			s.stored[job] = reading.Round
		}
		s.latest[job] = feedRound{feed, documents[feed].Round}
		jobs = append(jobs, Job{job, s.stored[job], documents[feed].Round})
	}
	if i := slices.IndexFunc(s.Feeds, func(f string) bool { return documents[f] == nil }); i >= 0 {
		err = fmt.Errorf("there is no report of %s with a number: see althing oracle get %[1]s", s.Feeds[i])
	} else if len(documents) == 0 {
		err = errors.New("there is no report with a number: see althing oracle status")
	}
	return jobs, err
}

// Data implements Source.
func (s *Reports) Data(ctx context.Context, job string) (data []byte, version uint64, err error) {
	if job == rotationJob {
		return s.rotation(ctx)
	}
	latest, ok := s.latest[job]
	if epoch := s.reader.Config().Epoch; epoch != s.epoch {
		return nil, 0, fmt.Errorf("waiting for a rotation: the contract is in epoch %d, and the operators in %d",
			s.epoch, epoch)
	} else if !ok {
		return nil, 0, errors.New("the operators gave no report")
	}
	u, err := s.reader.UpdateAt(ctx, s.Target, latest.feed, latest.round)
	if err != nil {
		if u = s.earlier(ctx, latest, s.stored[job]); u == nil {
			return nil, 0, err
		}
	}
	return u.Submit(), u.Round, nil
}

// earlier returns the newest update between the stored round and the latest, or nil. A Byzantine leader can show its
// report to readers alone, and the other operators then cannot sign it. At most f rounds in a row are like that.
func (s *Reports) earlier(ctx context.Context, latest feedRound, stored uint64) *evm.Update {
	documents, _ := s.reader.History(ctx, latest.feed, s.reader.Config().Network.Faults()+1) // The caller has an error.
	for _, d := range documents {
		if d.Round <= stored || d.Round >= latest.round {
			continue
		}
		if u, err := s.reader.UpdateAt(ctx, s.Target, latest.feed, d.Round); err == nil {
			return u
		}
	}
	return nil
}

// rotation lets the contract choose among the candidates, because Byzantine operators can forge some.
func (s *Reports) rotation(ctx context.Context) ([]byte, uint64, error) {
	err := fmt.Errorf("no rotation from epoch %d is signed for this target: a quorum of that epoch must run althing "+
		"oracle rotate with the target in its configuration", s.epoch)
	for _, call := range s.reader.Rotations(ctx, s.Target, s.epoch) {
		if _, err = s.Node.Call(ctx, s.Target.Address, call, ethrpc.Latest); err == nil {
			return call, s.epoch + 1, nil
		}
	}
	return nil, 0, err
}
