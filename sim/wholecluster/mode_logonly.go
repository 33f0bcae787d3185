package wholecluster

var logonlyMode = Mode{Name: "logonly", Rows: []string{"multipaxos"}, plan: addCommon}
