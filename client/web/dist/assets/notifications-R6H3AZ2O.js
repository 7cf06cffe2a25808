import{a}from"./chunk-QBFO3QLX.js";import"./chunk-XRIU2E4S.js";import"./chunk-CGSIM7MQ.js";export{a as notificationsOf};
