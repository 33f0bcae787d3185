# All operators must have the same network, period and operators. Readers need only these.
network: example
period: 1s
operators: OPERATORS

# Sources at addresses that are not public must be named here.
allow: [127.0.0.1]

feeds:
  - name: ETH/USD
    unit: USD
    decimals: 2
    deviation: 0.1%   # report when the price has moved so far,
    heartbeat: 10s    # and at least so often
    aggregate: median
    filters:
      min: 1
      spread: 5%
    sources:
      - name: exchange
        url: http://SOURCES/ticker.json
        path: $.data['ETH-USD'].last
      - name: broker
        url: http://SOURCES/quotes.csv
        path: $[?@.symbol=='ETH'].cents
        unit: cent
        scale: 0.01
      - name: liar
        url: http://SOURCES/liar.json
        path: $.ETH

  - name: BTC/USD
    unit: USD
    decimals: 8       # as most contracts expect of a price in USD
    deviation: 0.5%
    heartbeat: 1m
    sources:
      - name: exchange
        url: http://SOURCES/ticker.json
        path: $.data['BTC-USD'].last
      - name: broker
        url: http://SOURCES/quotes.csv
        path: $[?@.symbol=='BTC'].cents
        unit: cent
        scale: 0.01
      - name: liar
        url: http://SOURCES/liar.json
        path: $.BTC

  - name: market/state
    aggregate: majority   # of texts
    sources:
      - name: exchange
        url: http://SOURCES/ticker.json
        path: $.state
