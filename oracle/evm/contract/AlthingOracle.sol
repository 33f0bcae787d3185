// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.20;

/// One feed of an AlthingOracle, with the functions and events of Chainlink's AggregatorV2V3Interface.
contract AlthingFeed {
    struct Round {
        int160 answer;
        uint48 reportRound; // of the oracle network, in milliseconds since 1970
        uint48 updatedAt; // the same in seconds, but never after the block that stored it
    }

    address public immutable oracle = msg.sender;
    uint8 public immutable decimals;
    uint256 public constant version = 1;
    string public description;
    /// Rounds count the updates of this contract, from 1 and without gaps.
    uint256 public latestRound;
    mapping(uint256 => Round) private rounds;

    event AnswerUpdated(int256 indexed current, uint256 indexed roundId, uint256 updatedAt);
    event NewRound(uint256 indexed roundId, address indexed startedBy, uint256 startedAt);

    error NoData();
    error NotOracle();

    constructor(string memory feed, uint8 feedDecimals) {
        description = feed;
        decimals = feedDecimals;
    }

    function store(int160 answer, uint48 reportRound, uint48 updatedAt) external {
        if (msg.sender != oracle) revert NotOracle();
        uint256 id = ++latestRound;
        rounds[id] = Round(answer, reportRound, updatedAt);
        emit NewRound(id, address(0), updatedAt);
        emit AnswerUpdated(answer, id, updatedAt);
    }

    function latestReport() external view returns (int256 answer, uint256 updatedAt, uint64 reportRound) {
        Round memory r = rounds[latestRound];
        return (r.answer, r.updatedAt, r.reportRound);
    }

    /// The latest value, however old it is. Use latestRoundData to check its age.
    function latestAnswer() external view returns (int256) {
        return rounds[latestRound].answer;
    }

    function latestTimestamp() external view returns (uint256) {
        return rounds[latestRound].updatedAt;
    }

    function getAnswer(uint256 id) external view returns (int256) {
        return rounds[id].answer;
    }

    function getTimestamp(uint256 id) external view returns (uint256) {
        return rounds[id].updatedAt;
    }

    function getRoundData(uint80 id)
        public
        view
        returns (uint80 roundId, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound)
    {
        Round memory r = rounds[id];
        if (r.reportRound == 0) revert NoData();
        return (id, r.answer, r.updatedAt, r.updatedAt, id);
    }

    function latestRoundData() external view returns (uint80, int256, uint256, uint256, uint80) {
        return getRoundData(uint80(latestRound));
    }
}

/// Verifies the reports of an Althing oracle network. It has no owner: anybody may submit what a quorum has signed.
contract AlthingOracle {
    /// One value of a report, with the proof that a quorum has signed it.
    struct Update {
        string feed;
        int256 value;
        uint8 decimals;
        uint64 epoch; // of the operator set
        uint64 round; // milliseconds since 1970
        bytes32[] proof; // from the leaf to the Merkle root
        bytes signatures; // r, s and v of each, ascending by the address of the signer
    }

    /// How far the time of a report may be ahead of its block, in seconds.
    uint256 public constant MAX_AHEAD = 60;
    uint256 private constant MAX_OPERATORS = 31;
    uint256 private constant HALF_ORDER = 0x7fffffffffffffffffffffffffffffff5d576e7357a4501ddfe92f46681b20a0;
    bytes32 private constant DOMAIN =
        keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");
    bytes32 private constant REPORT = keccak256("Report(uint64 epoch,uint64 round,bytes32 root)");
    bytes32 private constant ROTATION = keccak256("Rotation(uint64 epoch,address[] operators)");

    /// How old a report may be when it is submitted or pulled, in seconds.
    uint256 public immutable maxAge;
    uint64 public epoch;
    uint8 public quorum;
    /// The last epoch in which an address was an operator.
    mapping(address => uint64) public operatorEpoch;
    mapping(bytes32 => AlthingFeed) private feeds;

    event FeedCreated(string feed, uint8 decimals, address aggregator);
    event Rotated(uint64 indexed epoch, address[] operators);

    error StaleReport();
    error FutureReport();
    error ReplayedReport();
    error WrongEpoch();
    error WrongFeed();
    error TooFewSignatures();
    error MalformedSignature();
    error RepeatedSigner();
    error UnknownSigner();
    error InvalidOperators();
    error ValueOutOfRange();

    constructor(uint64 firstEpoch, address[] memory operators, uint256 maxAgeSeconds) {
        if (firstEpoch == 0) revert WrongEpoch();
        maxAge = maxAgeSeconds;
        install(firstEpoch, operators);
    }

    /// The contract of a feed, or 0 before its first update. With other decimals it is another feed.
    function aggregator(string calldata feed, uint8 decimals) external view returns (AlthingFeed) {
        return feeds[feedId(feed, decimals)];
    }

    /// The stored value of a feed, with the round of its report. All are 0 before its first update.
    function latest(string calldata feed, uint8 decimals)
        public
        view
        returns (int256 value, uint256 updatedAt, uint64 round)
    {
        AlthingFeed stored = feeds[feedId(feed, decimals)];
        if (address(stored) != address(0)) return stored.latestReport();
    }

    /// Push: stores a value that is newer than the stored one.
    function submit(Update calldata u) external {
        (,, uint64 round) = latest(u.feed, u.decimals);
        if (u.round == round) revert ReplayedReport();
        if (u.round < round) revert StaleReport();
        uint48 updatedAt = verify(u);
        bytes32 id = feedId(u.feed, u.decimals);
        if (address(feeds[id]) == address(0)) {
            feeds[id] = new AlthingFeed(u.feed, u.decimals);
            emit FeedCreated(u.feed, u.decimals, address(feeds[id]));
        }
        feeds[id].store(int160(u.value), uint48(u.round), updatedAt);
    }

    /// Pull: returns the newer of a report and the stored value. The consumer names the feed, because the report comes
    /// from its caller. That caller can choose among the values up to maxAge, so the consumer should check updatedAt.
    function read(string calldata feed, uint8 decimals, Update calldata u)
        external
        view
        returns (int256 value, uint256 updatedAt)
    {
        if (feedId(feed, decimals) != feedId(u.feed, u.decimals)) revert WrongFeed();
        uint64 round;
        (value, updatedAt, round) = latest(feed, decimals);
        if (round == 0 || u.round > round) return (u.value, verify(u));
        if (updatedAt + maxAge < block.timestamp) revert StaleReport();
    }

    /// Replaces the operators, ascending by address, with the signatures of a quorum of the current ones.
    function rotate(uint64 next, address[] calldata operators, bytes calldata signatures) external {
        if (next != epoch + 1) revert WrongEpoch();
        requireQuorum(keccak256(abi.encode(ROTATION, next, keccak256(abi.encodePacked(operators)))), signatures);
        install(next, operators);
    }

    function install(uint64 next, address[] memory operators) private {
        uint256 n = operators.length;
        if (n == 0 || n > MAX_OPERATORS) revert InvalidOperators();
        address last;
        for (uint256 i; i < n; ++i) {
            if (operators[i] <= last) revert InvalidOperators();
            last = operators[i];
            operatorEpoch[last] = next;
        }
        epoch = next;
        quorum = uint8((n + (n - 1) / 3) / 2 + 1);
        emit Rotated(next, operators);
    }

    function feedId(string calldata feed, uint8 decimals) private pure returns (bytes32) {
        return keccak256(abi.encode(keccak256(bytes(feed)), decimals));
    }

    /// Reverts unless a report is recent and signed. Returns its time, which consumers may subtract from the block's.
    function verify(Update calldata u) private view returns (uint48) {
        uint256 time = u.round / 1000;
        if (time > block.timestamp + MAX_AHEAD) revert FutureReport();
        if (time + maxAge < block.timestamp) revert StaleReport();
        if (u.epoch != epoch) revert WrongEpoch();
        if (int160(u.value) != u.value) revert ValueOutOfRange();
        // A leaf hashes 96 bytes and an inner node 64, so neither can pass for the other.
        bytes32 node = keccak256(abi.encode(keccak256(bytes(u.feed)), u.value, u.decimals));
        for (uint256 i; i < u.proof.length; ++i) {
            bytes32 other = u.proof[i];
            node = node < other ? keccak256(abi.encode(node, other)) : keccak256(abi.encode(other, node));
        }
        requireQuorum(keccak256(abi.encode(REPORT, u.epoch, u.round, node)), u.signatures);
        return uint48(time < block.timestamp ? time : block.timestamp);
    }

    /// A signature for another chain, contract or message recovers to a random address, so it is an UnknownSigner.
    function requireQuorum(bytes32 message, bytes calldata signatures) private view {
        if (signatures.length % 65 != 0) revert MalformedSignature();
        if (signatures.length / 65 < quorum) revert TooFewSignatures();
        bytes32 domain =
            keccak256(abi.encode(DOMAIN, keccak256("Althing oracle"), keccak256("1"), block.chainid, address(this)));
        bytes32 digest = keccak256(abi.encodePacked("\x19\x01", domain, message));
        address last;
        for (uint256 i; i < signatures.length; i += 65) {
            bytes32 s = bytes32(signatures[i + 32:i + 64]);
            address signer = ecrecover(digest, uint8(signatures[i + 64]), bytes32(signatures[i:i + 32]), s);
            if (uint256(s) > HALF_ORDER || signer == address(0)) revert MalformedSignature();
            if (operatorEpoch[signer] != epoch) revert UnknownSigner();
            if (signer <= last) revert RepeatedSigner();
            last = signer;
        }
    }
}
