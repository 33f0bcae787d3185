package wholecluster

var consortiumMode = Mode{Name: "consortium", Rows: []string{"pnyx"}, plan: addCommon}
