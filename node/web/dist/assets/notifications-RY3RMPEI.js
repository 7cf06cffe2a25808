import{b as a}from"./chunk-JQC2PVKS.js";import"./chunk-RVEKRRQX.js";import"./chunk-THGPBU4T.js";export{a as notificationsOf};
