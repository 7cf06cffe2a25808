import{a}from"./chunk-D5MUV6KN.js";import"./chunk-SDBG2ABB.js";import"./chunk-YOWDQRZQ.js";export{a as notificationsOf};
