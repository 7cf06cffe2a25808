import"./chunk-CGSIM7MQ.js";
