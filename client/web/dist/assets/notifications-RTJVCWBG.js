import{a}from"./chunk-HOLQUMQ7.js";import"./chunk-7KEGKT3T.js";import"./chunk-AEUF6UY2.js";export{a as notificationsOf};
