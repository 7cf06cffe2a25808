import{ja as r,ka as o}from"./chunk-VF7GSH6S.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
