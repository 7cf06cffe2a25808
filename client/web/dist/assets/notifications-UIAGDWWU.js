import{a}from"./chunk-6UB56XZB.js";import"./chunk-7S7FJPD2.js";import"./chunk-QMKFOSGE.js";export{a as notificationsOf};
