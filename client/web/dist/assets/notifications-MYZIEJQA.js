import{a}from"./chunk-QMB33YB6.js";import"./chunk-CJ3YEPZE.js";import"./chunk-S4TB25FV.js";export{a as notificationsOf};
