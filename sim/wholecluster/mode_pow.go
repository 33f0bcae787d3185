package wholecluster

var powMode = Mode{Name: "pow", Rows: []string{"nakamoto"}, plan: addCommon}
