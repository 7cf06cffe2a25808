import{b as a}from"./chunk-L5ZFFOGN.js";import"./chunk-ZXCBW4C5.js";import"./chunk-DJ7IKV6X.js";export{a as notificationsOf};
