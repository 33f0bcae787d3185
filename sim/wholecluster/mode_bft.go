package wholecluster

var bftMode = Mode{Name: "bft", Rows: []string{"pbft"}, plan: addCommon}
