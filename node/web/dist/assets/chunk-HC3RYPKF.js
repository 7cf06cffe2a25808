import{oa as r,pa as o}from"./chunk-E2MHL74Z.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
