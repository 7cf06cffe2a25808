import{a}from"./chunk-XJE5S7IP.js";import"./chunk-3X3MZJRB.js";import"./chunk-E2DWLJXH.js";export{a as notificationsOf};
