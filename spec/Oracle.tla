------------------------------- MODULE Oracle -------------------------------
(***************************************************************************)
(* Reports of one feed by an oracle network, as protocol/ocr makes them;   *)
(* the numbers of steps are those of its doc.go.                           *)
(*                                                                         *)
(* Liars and leaders have no actions of their own. Any operator may be     *)
(* shown any proposal that can be put together from honest observations    *)
(* and whatever the liars sign, and the liars vote for every report. That  *)
(* includes all that a leader or the network can do. Left out: whether a   *)
(* feed is due, texts, and how a report reaches the operators.             *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANTS Honest, Liars, LastRound, Highest

Operators == Honest \cup Liars
Faults == (Cardinality(Operators) - 1) \div 3
Quorum == (Cardinality(Operators) + Faults) \div 2 + 1
Rounds == 1..LastRound
Values == 1..Highest
None == 0

VARIABLES
    observed, \* for each honest operator and round: its value, or None
    durable,  \* the last round with a vote, on its disk
    waiting,  \* its votes that wait for the disk
    votes     \* its votes that have left
vars == <<observed, durable, waiting, votes>>

Report == [round: Rounds, value: Values]

TypeOK ==
    /\ observed \in [Honest -> [Rounds -> Values \cup {None}]]
    /\ durable \in [Honest -> 0..LastRound]
    /\ waiting \in [Honest -> SUBSET Report]
    /\ votes \in [Honest -> SUBSET Report]

Init ==
    /\ observed = [h \in Honest |-> [r \in Rounds |-> None]]
    /\ durable = [h \in Honest |-> 0]
    /\ waiting = [h \in Honest |-> {}]
    /\ votes = [h \in Honest |-> {}]

\* Step 1
Observe(h, r, v) ==
    /\ observed[h][r] = None
    /\ observed' = [observed EXCEPT ![h][r] = v]
    /\ UNCHANGED <<durable, waiting, votes>>

\* Of two middle values, the higher one.
IsMedian(v, said) ==
    LET half == Cardinality(DOMAIN said) \div 2 IN
    /\ Cardinality({o \in DOMAIN said : said[o] < v}) <= half
    /\ Cardinality({o \in DOMAIN said : said[o] <= v}) > half

\* Step 4
Follows(report) ==
    \E from \in SUBSET (Liars \cup {h \in Honest : observed[h][report.round] # None}) :
        /\ Cardinality(from) >= 2 * Faults + 1
        /\ \E lies \in [Liars -> Values] :
            IsMedian(report.value, [o \in from |-> IF o \in Liars THEN lies[o] ELSE observed[o][report.round]])

\* Step 5
Vote(h, report) ==
    /\ report.round > durable[h]
    /\ \A w \in waiting[h] : report.round > w.round
    /\ Follows(report)
    /\ waiting' = [waiting EXCEPT ![h] = @ \cup {report}]
    /\ UNCHANGED <<observed, durable, votes>>

Sync(h) ==
    \E w \in waiting[h] :
        /\ \A x \in waiting[h] : w.round <= x.round
        /\ durable' = [durable EXCEPT ![h] = w.round]
        /\ waiting' = [waiting EXCEPT ![h] = @ \ {w}]
        /\ votes' = [votes EXCEPT ![h] = @ \cup {w}]
        /\ UNCHANGED observed

Crash(h) ==
    /\ waiting' = [waiting EXCEPT ![h] = {}]
    /\ UNCHANGED <<observed, durable, votes>>

Next ==
    \E h \in Honest :
        \/ \E report \in Report : Observe(h, report.round, report.value) \/ Vote(h, report)
        \/ Sync(h)
        \/ Crash(h)

Spec == Init /\ [][Next]_vars

\* Step 6
Signed == {report \in Report : Cardinality(Liars \cup {h \in Honest : report \in votes[h]}) >= Quorum}

OneReport == \A a, b \in Signed : a.round = b.round => a = b

HonestRange ==
    \A report \in Signed :
        /\ \E h \in Honest : observed[h][report.round] \in 1..report.value
        /\ \E h \in Honest : observed[h][report.round] >= report.value
=============================================================================
