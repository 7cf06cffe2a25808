import{b as a}from"./chunk-D6BAPHEA.js";import"./chunk-ZBPVMSMJ.js";import"./chunk-YBDBZCE7.js";export{a as notificationsOf};
