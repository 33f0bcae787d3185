package wholecluster

var dynamoMode = Mode{Name: "dynamo", Rows: []string{"dynamo"}, plan: addCommon}
