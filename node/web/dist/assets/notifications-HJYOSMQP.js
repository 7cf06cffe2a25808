import{b as a}from"./chunk-DWQY2ZWM.js";import"./chunk-LL2XRHUV.js";import"./chunk-SQDEAAU6.js";export{a as notificationsOf};
